CREATE TABLE public.aggrun_offsets (
    table_name text NOT NULL,
    consumer_group text NOT NULL,
    topic text NOT NULL,
    partition integer NOT NULL,
    topic_id text NOT NULL,
    sink text NOT NULL,
    next_offset bigint NOT NULL,
    moved_offset bigint NOT NULL,
    newest_window timestamp with time zone,
    missing_from timestamp with time zone,
    missing_to timestamp with time zone,
    written_columns text[]
);
CREATE TABLE public.usage (
    window_start timestamp with time zone NOT NULL,
    window_end timestamp with time zone NOT NULL,
    meter text,
    count bigint,
    window_status text NOT NULL,
    aggrun_warnings text[],
    aggrun_sink text NOT NULL,
    aggrun_id uuid NOT NULL,
    sum_active_energy_imported_from_the_grid_since_the_pre_75fdb6e3 double precision
);
INSERT INTO public.aggrun_offsets VALUES ('usage', 'group.p.export', 'out', 0, 'b3V0AAAAAAAAAAAAAAAAAA', 'out', 0, 0, NULL, NULL, NULL, NULL);
INSERT INTO public.aggrun_offsets VALUES ('usage', 'group.p.export', 'out-updates', 0, 'b3V0LXVwZGF0ZXMAAAAAAA', 'out', 0, 0, NULL, NULL, NULL, NULL);
INSERT INTO public.aggrun_offsets VALUES ('usage', 'group.p.export', 'out', 1, 'b3V0AAAAAAAAAAAAAAAAAA', 'out', 7, 7, '2024-04-03 00:00:00+00', NULL, NULL, '{count,meter,sum_active_energy_imported_from_the_grid_since_the_pre_75fdb6e3}');
INSERT INTO public.aggrun_offsets VALUES ('usage', 'group.p.export', 'out-updates', 1, 'b3V0LXVwZGF0ZXMAAAAAAA', 'out', 16, 16, '2024-04-04 00:00:00+00', NULL, NULL, NULL);
INSERT INTO public.usage VALUES ('2024-04-01 00:00:00+00', '2024-04-02 00:00:00+00', 'a', 1, 'final', NULL, 'out', '2d9e2be2-afa4-8192-b2e6-7003c8752559', 10);
INSERT INTO public.usage VALUES ('2024-04-01 00:00:00+00', '2024-04-02 00:00:00+00', 'b', 1, 'final', NULL, 'out', '066c2f66-41e8-8fbb-9f57-a5cab117085d', 7);
INSERT INTO public.usage VALUES ('2024-04-03 00:00:00+00', '2024-04-04 00:00:00+00', 'a', 1, 'final', NULL, 'out', 'b4dac342-6a06-83ee-9c4e-d984ea77c41c', 10);
INSERT INTO public.usage VALUES ('2024-04-03 00:00:00+00', '2024-04-04 00:00:00+00', 'b', 1, 'final', NULL, 'out', '9706bc1f-c765-8764-9d0f-50c9cad69cc3', 7);
INSERT INTO public.usage VALUES ('2024-04-04 00:00:00+00', '2024-04-05 00:00:00+00', 'a', 1, 'partial', NULL, 'out', '7caadc4b-0943-8882-a58a-4a4f7e650323', 10);
INSERT INTO public.usage VALUES ('2024-04-04 00:00:00+00', '2024-04-05 00:00:00+00', 'b', 1, 'partial', NULL, 'out', 'df48169f-0653-8ef5-ae65-30a72a6f9cbe', 7);
INSERT INTO public.usage VALUES ('2024-04-02 00:00:00+00', '2024-04-03 00:00:00+00', 'a', 2, 'revised', NULL, 'out', '1aaeaff3-b04b-8721-bbc6-f1ea20d0ab49', 20);
INSERT INTO public.usage VALUES ('2024-04-02 00:00:00+00', '2024-04-03 00:00:00+00', 'b', 2, 'revised', NULL, 'out', '67c6cf14-075c-8128-ac22-4457ab1ab468', 14);
ALTER TABLE ONLY public.aggrun_offsets
    ADD CONSTRAINT aggrun_offsets_pkey PRIMARY KEY (table_name, consumer_group, topic, partition);
ALTER TABLE ONLY public.usage
    ADD CONSTRAINT usage_pkey PRIMARY KEY (window_end, aggrun_id);
