"""The definition of q1 and q3 that the checks share."""

import statistics


def quartile(values: list[float], which: int) -> float:
    """Returns the first or the third quartile with the bits of statistics.quantiles, but never outside the values.

    Python extrapolates from two values. Where the quartile is one of the values, it still weighs two of them, which fails
    for infinities.
    """
    ordered = sorted(values)
    position, rest = divmod(min(max(which * (len(values) + 1), 4), 4 * len(values)), 4)
    if rest == 0 or ordered[0] == ordered[-1]:
        return ordered[position - 1]
    return statistics.quantiles(values)[which - 1]
