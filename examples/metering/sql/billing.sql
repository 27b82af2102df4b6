-- These statements price the monthly totals. Run them once a worker has created the table `usage`.
CREATE TABLE subscriptions (customer text, since date, plan text NOT NULL, PRIMARY KEY (customer, since));
CREATE TABLE tiers (plan text, above bigint, up_to bigint, price numeric NOT NULL, PRIMARY KEY (plan, above));

INSERT INTO subscriptions VALUES ('acme', '2025-01-01', 'pro'), ('globex', '2025-12-01', 'starter');
INSERT INTO tiers VALUES
  ('starter', 0, 1000, 0), ('starter', 1000, NULL, 0.003),
  ('pro', 0, 2000, 0), ('pro', 2000, 8000, 0.002), ('pro', 8000, NULL, 0.0015);

CREATE VIEW charges AS
SELECT customer, (window_start AT TIME ZONE 'UTC')::date AS month, plan, tokens, amount,
  CASE WHEN window_status = 'partial' OR now() < window_end + interval '2 days' THEN 'too early'
       WHEN aggrun_warnings IS NOT NULL THEN array_to_string(aggrun_warnings, ',')
       WHEN bool_or(coalesce(customer, '') = '') OVER (PARTITION BY window_start) THEN 'events without a customer'
       WHEN amount IS NULL THEN 'no price'
  END AS hold
FROM usage
LEFT JOIN LATERAL (
  SELECT plan FROM subscriptions
  WHERE customer = usage.customer AND since < window_end AT TIME ZONE 'UTC'
  ORDER BY since DESC LIMIT 1) subscription ON true
CROSS JOIN LATERAL (
  SELECT round(sum(price * greatest(least(coalesce(tokens, 0), up_to) - above, 0)), 2) AS amount
  FROM tiers WHERE plan = subscription.plan) priced
WHERE aggrun_sink = 'usage-1mo';

CREATE TABLE invoices (
  customer text, month date, tokens bigint NOT NULL, amount numeric NOT NULL,
  adjusted numeric NOT NULL DEFAULT 0, PRIMARY KEY (customer, month));
