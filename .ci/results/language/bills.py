"""Random bills of up to 100,000, with refunds and tax, have to equal those of Python's Decimal.

Chance alone hardly ever puts a total next to a half cent, so most bills get a last item that takes them there. That can
bring a bill into the margin that the manual names, where round takes it for a half. Such bills come on top of the number
that is asked for, and may be one cent too high. Plain floating-point sums show that the bills are hard enough.
"""

import json
import math
import random
from collections import Counter
from decimal import ROUND_HALF_UP, Decimal
from fractions import Fraction
from typing import NamedTuple

import harness
import processes
from harness import AGGRUN, WORK, expect

OPTIONS = harness.options(bills=100_000, seed=1)
DICE = random.Random(OPTIONS.seed)
EVENTS = WORK / "bills.jsonl"
CENT = Decimal("0.01")
MARGIN = Decimal("0.0000000005")
MILLION = 10**6
LARGEST = 100_000
TAXES = [Decimal(percent) / 100 for percent in "0 0 0 5 5.5 6.625 7.25 7.7 8.1 8.875 9.55 10 14.975 19 20 21 25 25.5".split()]
AGGREGATES = {
    "taxed_total": "round(sum(qty * price) * (1 + max(tax)), 2)",
    "taxed_items": "round(sum(qty * price * (1 + tax)), 2)",
    "refunds_apart": "round((sum(max(qty, 0) * price) - sum(max(-qty, 0) * price)) * (1 + max(tax)), 2)",
}


class Item(NamedTuple):
    qty: int  # A refund is negative.
    price: int  # in millionths


def net(items: list[Item]) -> int:
    return sum(item.qty * item.price for item in items)


def draw_items() -> list[Item]:
    """A bill has few prices, so that the errors of its items add up instead of cancelling."""
    size = DICE.choice([10 ** DICE.uniform(-1, 5), DICE.uniform(0, LARGEST)]) * MILLION
    [count] = DICE.choices([1, 3, 10, 200, 5000], [300, 350, 320, 29, 1])
    unit = 10 ** DICE.randrange(5)
    prices = [unit * math.ceil(min(size / count, 10 ** DICE.uniform(0, 8)) / unit) for _ in range(DICE.randint(1, 3))]
    items = [Item(math.ceil(DICE.uniform(0, 2) * size / count / price), price) for price in DICE.choices(prices, k=count)]
    refunds = DICE.choice(["none", "none", "some", "nearly all"])
    if refunds == "some":
        items += [Item(-DICE.randint(0, item.qty), item.price) for item in DICE.choices(items, k=1 + count // 5)]
    elif refunds == "nearly all":
        items += [Item(DICE.randint(-3, 9) - sum(item.qty for item in items if item.price == price), price) for price in sorted(set(prices))]
    return items


def towards_half(items: list[Item], tax: Decimal, steps: int) -> Item:
    """Returns an item that leaves the total some steps from a half cent. A step is the least that the tax rate allows."""
    cents = Fraction(1 + tax) * 100 / MILLION  # for each millionth before tax
    wanted = (cents.denominator // 2 + steps) * pow(cents.numerator, -1, cents.denominator)
    return Item(1, (wanted - net(items)) % cents.denominator)


def kind_of(total: Decimal) -> str:
    short = CENT / 2 - abs(total) % CENT
    if short == 0:
        return "tie"
    if 0 < short <= MARGIN:
        return "in the margin"
    return "near a tie" if abs(short) * MILLION <= 3 else "other"


def is_lost_in_floats(items: list[Item], tax: Decimal, total: Decimal) -> bool:
    """Reports whether a bill gets another cent if it is computed in floating point, and rounded as that number is printed."""
    computed = math.fsum(item.qty * (item.price / MILLION) for item in items) * (1 + float(tax))
    return Decimal(repr(computed)).quantize(CENT, ROUND_HALF_UP) != total.quantize(CENT, ROUND_HALF_UP)


def write_bills() -> tuple[list[Decimal], Counter[str]]:
    """Writes the events, with a thousand bills in each hour, and returns the exact totals and how many of each kind floats get wrong."""
    totals: list[Decimal] = []
    hard: Counter[str] = Counter()
    left = OPTIONS.bills
    with EVENTS.open("w") as file:
        while left > 0:
            items = draw_items()
            tax = DICE.choice(TAXES)
            if DICE.random() < 0.7:
                items.append(towards_half(items, tax, DICE.choice([0, 0, 0, 0, 0, -1, -1, -2, -3, 1])))
            total = net(items) * (1 + tax) / MILLION
            if abs(total) > LARGEST:
                continue
            DICE.shuffle(items)
            head = f'"at":{1759276800 + len(totals) // 1000 * 3600},"bill":{len(totals)},"tax":{tax}'
            file.writelines(f'{{{head},"qty":{item.qty},"price":{Decimal(item.price) / MILLION}}}\n' for item in items)
            totals.append(total)
            hard[kind_of(total)] += is_lost_in_floats(items, tax, total)
            if kind_of(total) != "in the margin":
                left -= 1
    return totals, hard


def wrong_bills(totals: list[Decimal]) -> dict[int, set[Decimal]]:
    """Returns by how much the aggregates of a bill are too far from zero, for the bills in which any is wrong."""
    source = {"topics": "items", "format": "json", "time": {"field": "at", "unit": "s"}}
    spec = harness.write_spec("bills", {"bills": {"source": source, "group_by": "bill", "window": "1h", "aggregates": AGGREGATES}})
    ran = processes.run([AGGRUN, "eval", "-f", spec, EVENTS, "--format", "json"])
    results = [json.loads(line, parse_float=Decimal) for line in ran.stdout.splitlines()]
    expect(sorted(r["bill"] for r in results) == list(range(len(totals))), f"{len(results)} results for {len(totals)} bills")
    wrong = {}
    for result in results:
        total = totals[result["bill"]]
        want = total.quantize(CENT, ROUND_HALF_UP)
        if errors := {(result[name] - want) * Decimal(1).copy_sign(total) for name in AGGREGATES if result[name] != want}:
            wrong[result["bill"]] = errors
    return wrong


def main() -> None:
    totals, hard = write_bills()
    kinds = [kind_of(total) for total in totals]
    wrong = wrong_bills(totals)
    wrong_now = Counter(kinds[bill] for bill in wrong)
    for kind, count in sorted(Counter(kinds).items()):
        print(f"{kind}: {count} bills, {wrong_now[kind]} wrong, and {hard[kind]} with plain floats")
    for bill, errors in wrong.items():
        expect(kinds[bill] == "in the margin" and errors == {CENT}, f"bill {bill} of {EVENTS} is {totals[bill]}, and is off by {errors}")
    expect(hard["tie"], "plain floats get all ties right, so the bills are too easy")
    print(f"ok  {OPTIONS.bills} bills equal Decimal, and {len(wrong)} of {kinds.count('in the margin')} more in the margin are a cent too high")


if __name__ == "__main__":
    main()
