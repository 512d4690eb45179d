"""The rule by which the long run finds a leak."""

import levels

NAME = "daemon: descriptors"


def calms(of_replica):
    """The primary always has more than a replica ever gets."""
    rest = dict.fromkeys(levels.RULES, 0)
    return [[("primary", rest | {NAME: 99}), ("replica", rest | {NAME: n})] for n in of_replica]


def test_what_still_rises_in_the_second_half_is_a_leak():
    assert levels.rising(calms([20, 21, 22, 23, 24, 25])) == [
        f"{NAME} of a replica has risen from 22 to 25"]
    assert not levels.rising(calms([10, 20, 25, 24, 26, 25]))


def test_a_level_may_reach_its_bound_and_not_pass_it():
    assert not levels.beyond_bounds({"events": 192, NAME: 1000})
    assert levels.beyond_bounds({"events": 193}) == ["events is 193, and its bound is 192"]
