"""The published queries in SQLite. The first column of each is the start of the window, in ms since the epoch."""

import sqlite3
from collections.abc import Iterable

from workloads import KINDS, START, Event

COLUMNS = {
    "person": ("id", "name"),
    "auction": ("id", "seller"),
    "bid": ("auction", "bidder", "price", "dateTime", "extra"),
    "ad_event": ("ad_id", "event_type"),
}

# The windows are tables of intervals, so no query shares aggrun's arithmetic or its panes.
WINDOWS = f"""
    CREATE TABLE hopping AS
    WITH RECURSIVE starts(at) AS (
        SELECT {START} - 10000
        UNION ALL
        SELECT at + 2000 FROM starts WHERE at < max((SELECT max(at) FROM bid), (SELECT max(at) FROM ad_event))
    )
    SELECT at AS opens, at + 10000 AS closes FROM starts;
    CREATE TABLE tumbling AS SELECT * FROM hopping WHERE opens % 10000 = 0;
"""

# Hot items: the auctions that have at least as many bids as every other auction.
Q5 = """
    WITH counted AS (
        SELECT opens, auction, count(*) AS num
        FROM hopping CROSS JOIN bid ON opens <= at AND at < closes
        GROUP BY opens, auction
    )
    SELECT opens, auction, num FROM counted
    WHERE (opens, num) IN (SELECT opens, max(num) FROM counted GROUP BY opens)
"""

# Highest bid: all bids that have the highest price of their window. Flink's edition joins with BETWEEN, so it also
# returns a bid of that price in the first millisecond of the next window. No spec can do that, and it is left out here.
Q7 = """
    WITH highest AS (
        SELECT opens, closes, max(price) AS amount
        FROM tumbling CROSS JOIN bid ON opens <= at AND at < closes
        GROUP BY opens, closes
    )
    SELECT opens, auction, bidder, price, dateTime, extra
    FROM highest CROSS JOIN bid ON opens <= at AND at < closes AND price = amount
"""

# This is not a published query. It says which rows of query 7 remain with max_by.
Q7_EARLIEST = f"""
    WITH tied AS ({Q7})
    SELECT DISTINCT * FROM tied WHERE (opens, dateTime) IN (SELECT opens, min(dateTime) FROM tied GROUP BY opens)
"""

# New users: the people who opened an auction in the window in which they registered.
Q8 = """
    SELECT DISTINCT opens, id, name
    FROM tumbling CROSS JOIN person ON opens <= person.at AND person.at < closes
    WHERE EXISTS (SELECT 1 FROM auction WHERE seller = person.id AND opens <= auction.at AND auction.at < closes)
"""

VIEWS = """
    SELECT opens, campaign_id, count(*)
    FROM tumbling CROSS JOIN ad_event ON opens <= at AND at < closes
    JOIN ad USING (ad_id)
    WHERE event_type = 'view'
    GROUP BY opens, campaign_id
"""


class Oracle:
    """A temporary database with all events that were sent."""

    def __init__(self, campaigns_by_ad: dict[str, str]) -> None:
        self.db = sqlite3.connect("")
        for table, columns in COLUMNS.items():
            self.db.execute(f"CREATE TABLE {table} (at INTEGER, {', '.join(columns)})")
            self.db.execute(f"CREATE INDEX {table}_at ON {table} (at)")
        self.db.execute("CREATE INDEX auction_seller ON auction (seller)")
        self.db.execute("CREATE TABLE ad (ad_id PRIMARY KEY, campaign_id)")
        self.db.executemany("INSERT INTO ad VALUES (?, ?)", campaigns_by_ad.items())

    def add(self, events: Iterable[Event]) -> None:
        for at, value in events:
            table = "ad_event" if "ad_id" in value else KINDS[value["event_type"]]
            fields = value if table == "ad_event" else value[table]
            cells = [fields[column] for column in COLUMNS[table]]
            self.db.execute(f"INSERT INTO {table} VALUES (?{', ?' * len(cells)})", [at, *cells])

    def answers(self) -> dict[str, list[tuple]]:
        """Returns the rows of each query by its SQL. Call it once, after the last event."""
        self.db.executescript(WINDOWS)
        return {sql: self.db.execute(sql).fetchall() for sql in (Q5, Q7, Q7_EARLIEST, Q8, VIEWS)}
