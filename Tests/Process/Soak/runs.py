"""The order of a FIFO group whose receives take runs."""

import itertools


def is_in_order(deliveries):
    """Takes a group's (receive, number) pairs. A run may come again, but never after a receive has begun beyond it."""
    runs = [[number for _, number in run] for _, run in itertools.groupby(deliveries, key=lambda delivery: delivery[0])]
    firsts = list(dict.fromkeys(number for _, number in deliveries))
    return all(order == sorted(order) for order in (*runs, [run[0] for run in runs], firsts))
