"""Seeded events that follow the published models of Nexmark and of the Yahoo Streaming Benchmark.

Both generators are endless, and need neither Kafka nor aggrun. A rate is in events per second of event time.
"""

import datetime
import heapq
import itertools
import random
import uuid
from collections.abc import Iterator
from typing import Any, NamedTuple

START = 1_710_028_800_000  # 2024-03-10, in ms since the epoch
FIRST_ID = 1000
KINDS = ("person", "auction", "bid")  # in the order of Nexmark's event_type


class Event(NamedTuple):
    at: int  # the event time, in ms since the epoch
    value: dict[str, Any]


def timestamp(at: int) -> str:
    """Writes a time as SQL does, such as 2024-03-10 00:00:01.250."""
    time = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=at)
    return time.isoformat(" ", "milliseconds")


class AuctionSite:
    """Nexmark's model, with the defaults of Beam's and Flink's editions.

    Half of the bids go to a hot auction, and the others to the latest 100. Three in four sellers and bidders are a hot
    person, and the others are among the latest 1,000. The hot id changes after every 100 new ones. The values of a
    person, an auction and a bid have about 200, 500 and 100 bytes.
    """

    def __init__(self, seed: int) -> None:
        self.dice = random.Random(seed)
        self.last_person = FIRST_ID - 1
        self.last_auction = FIRST_ID - 1

    def pick(self, last: int, active: int, hot_share: float) -> int:
        if self.dice.random() < hot_share:
            return last - last % 100
        # An event may name one of the next 10 ids, so an auction can come before its seller.
        return self.dice.randint(max(FIRST_ID, last - active + 1), last + 10)

    def price(self) -> int:
        """Returns cents, from one dollar to a million dollars, evenly on a logarithmic scale."""
        return round(10 ** self.dice.uniform(2, 8))

    def text(self, length: int) -> str:
        return self.dice.randbytes(length // 2).hex()

    def person(self, at: int) -> dict[str, Any]:
        self.last_person += 1
        city, state = self.dice.choice([("Eugene", "OR"), ("Nampa", "ID"), ("Fresno", "CA"), ("Tacoma", "WA")])
        return {
            "id": self.last_person,
            "name": self.dice.choice(["Ada", "Chidi", "José", "Mei"]) + " " + self.dice.choice(["Berg", "Ito", "O'Neil", "Rao"]),
            "emailAddress": self.text(8) + "@example.org",
            "creditCard": f"{self.dice.randrange(10**16):016}",
            "city": city,
            "state": state,
            "dateTime": timestamp(at),
            "extra": self.text(130),
        }

    def auction(self, at: int) -> dict[str, Any]:
        self.last_auction += 1
        initial = self.price()
        return {
            "id": self.last_auction,
            "itemName": self.text(20),
            "description": self.text(100),
            "initialBid": initial,
            "reserve": initial + self.price(),
            "dateTime": timestamp(at),
            "expires": timestamp(at + self.dice.randint(1, 10_000)),
            "seller": self.pick(self.last_person, 1000, 0.75),
            "category": self.dice.randrange(10, 15),
            "extra": self.text(324),
        }

    def bid(self, at: int) -> dict[str, Any]:
        return {
            "auction": self.pick(self.last_auction, 100, 0.5),
            "bidder": self.pick(self.last_person, 1000, 0.75),
            "price": self.price(),
            "dateTime": timestamp(at),
            "extra": self.text(68),
        }


def nexmark(seed: int, rate: int) -> Iterator[Event]:
    """Yields 1 person, 3 auctions and 46 bids in every 50 events, in the JSON of Flink's edition."""
    site = AuctionSite(seed)
    makers = (site.person, site.auction, site.bid)
    for n, event_type in enumerate(itertools.cycle([0] + [1] * 3 + [2] * 46)):
        at = START + n * 1000 // rate
        value: dict[str, Any] = {"event_type": event_type, "person": None, "auction": None, "bid": None}
        value[KINDS[event_type]] = makers[event_type](at)
        yield Event(at, value)


def with_matched_bids(events: Iterator[Event], seed: int, rate: int) -> Iterator[Event]:
    """Lets about one bid in 10 seconds match the highest price of its window, and sends a third of these twice.

    This is not part of Nexmark, in which the highest bids practically never tie.
    """
    dice = random.Random(seed)
    for _, window in itertools.groupby(events, lambda event: event.at // 10_000):
        highest = 0
        for event in window:
            if bid := event.value["bid"]:
                highest = max(highest, bid["price"])
                if dice.randrange(10 * rate) == 0:
                    bid["price"] = highest
                    if dice.randrange(3) == 0:
                        yield event
            yield event


def random_id(dice: random.Random) -> str:
    return str(uuid.UUID(int=dice.getrandbits(128), version=4))


def campaigns_by_ad(seed: int) -> dict[str, str]:
    """Returns Yahoo's table, in which 100 campaigns have 10 ads each."""
    dice = random.Random(f"ads {seed}")
    campaigns = [random_id(dice) for _ in range(100)]
    return {random_id(dice): campaign for campaign in campaigns for _ in range(10)}


def yahoo(seed: int, rate: int, ads: list[str]) -> Iterator[Event]:
    """Yields Yahoo's events, of which a third are views. All fields are strings, including the time."""
    dice = random.Random(seed)
    users = [random_id(dice) for _ in range(100)]
    pages = [random_id(dice) for _ in range(100)]
    for n in itertools.count():
        at = START + n * 1000 // rate
        yield Event(at, {
            "user_id": dice.choice(users),
            "page_id": dice.choice(pages),
            "ad_id": dice.choice(ads),
            "ad_type": dice.choice(["banner", "modal", "sponsored-search", "mail", "mobile"]),
            "event_type": dice.choice(["view", "click", "purchase"]),
            "event_time": str(at),
            "ip_address": "192.0.2.1",
        })


def out_of_order(events: Iterator[Event], seed: int) -> Iterator[Event]:
    """Delays one in ten events of an endless stream by up to 3 seconds."""
    dice = random.Random(f"delays {seed}")
    waiting: list[tuple[int, int, Event]] = []
    for n, event in enumerate(events):
        delay = dice.randint(1, 3000) if dice.random() < 0.1 else 0
        heapq.heappush(waiting, (event.at + delay, n, event))
        while waiting and waiting[0][0] <= event.at:
            yield heapq.heappop(waiting)[2]
