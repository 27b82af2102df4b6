"""Sends the events of one day after another, and calculates the rows that they should give."""

import collections

import table
from harness import Object
from job import Job, day


class Ledger:
    """The events of a job's source. Their values differ for each customer and day, and begin at `least`."""

    def __init__(self, job: Job, customers: int = 4, least: int = 1) -> None:
        self.job = job
        self.customers = customers
        self.least = least
        self.events: list[Object] = []
        self.open_day = 0

    def send(self, events: list[Object]) -> None:
        self.events += events
        self.job.send(events)

    def close(self, days: int) -> None:
        """Fills some days, and opens the next."""
        numbers = range(self.open_day, self.open_day + days)
        self.open_day += days
        events = [{"at": day(n) + 3600, "customer": f"c{c}", "v": self.least + n * self.customers + c} for n in numbers for c in range(self.customers)]
        self.send([*events, {"at": day(self.open_day) + 60, "customer": "c0", "v": self.least}])

    def rows(self, *sizes: int, since: int = 0, status: frozenset[str] = table.FINAL) -> list[Object]:
        """Returns the closed windows that end after the start of the day `since`. The sizes are in days, and the default is one."""
        values = collections.defaultdict(list)
        for size in sizes or [1]:
            for event in self.events:
                start = event["at"] - event["at"] % (size * table.DAY)
                end = start + size * table.DAY
                if day(since) < end <= day(self.open_day):
                    values[f"{self.job.name}-{size}d", start, end, event["customer"]].append(event["v"])
        return [table.row(sink, start, end, {"customer": c, "count": len(vs), "total": sum(vs)}, status) for (sink, start, end, c), vs in values.items()]

    def export(self, days: int, *sizes: int, since: int = 0) -> None:
        """Closes some days, and waits until the table is right."""
        self.close(days)
        self.job.await_rows(self.rows(*sizes, since=since))
