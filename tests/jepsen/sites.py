"""The drill with NODES=sites: two sites with two nodes each, and a witness in a third.

The loss of a site lasts until the rest has done what the forecast said.
"""

import faults
from for_good import LabWithGaps, wait_for_a_commit

SITES = {"dc1": ["n1", "n2"], "dc2": ["n3", "n4"], "dc3": ["n5"]}
WITNESS = "n5"
NAMES = [name for names in SITES.values() for name in names]

FAULTS = []


class LabWithSites(LabWithGaps):
    """The witness is a member, but what is said of "all nodes" means those with PostgreSQL."""

    def __init__(self, **options):
        super().__init__(NAMES, **options)
        for site, names in SITES.items():
            for name in names:
                self.nodes[name].change_settings({"site": site})
        self.nodes[WITNESS].make_witness()
        self.dismiss(WITNESS)

    def start(self, *names):
        super().start(*(names or [*self.nodes, WITNESS]))

    def members(self):
        return {name: member for name, member in super().members().items() if name != WITNESS}

    def all_vote(self):
        return self.voters() == set(NAMES)


def fault(hit):
    """Whether the primary stays depends on the site, so each of these faults checks it itself."""
    FAULTS.append(faults.Fault(hit.__name__.replace("_", "-"), hit, costs_rows=True, hits_one=False,
                               forgets=False, stops=False, spares_primary=False))
    return hit


def foresee(lab, site):
    """Waits until the primary says that the cluster outlasts the site. Returns that forecast."""
    def promise():
        sites = lab.rest(lab.wait_for_primary(), "/forecast")[1].get("sites", [])
        return next((each for each in sites if each["name"] == site and each["successor"]), None)

    return lab.wait_for(promise, f"a forecast by which the cluster outlasts {site}")


def lose(lab, name, how):
    """`how` is given the nodes of the site in which this node is."""
    [site] = [site for site, names in SITES.items() if name in names]
    forecast = foresee(lab, site)
    primary, epoch = lab.wait_for_primary(), lab.epoch()
    left = [each for each in lab.nodes if each not in SITES[site]]
    how(lab, *SITES[site])
    # Clients write, so another replica of the same site may have more WAL than the foreseen one.
    serving = lab.wait_for(
        lambda: next((each for each in left if lab.status(each, "/primary") == 200), None),
        f"a primary after the forecast: {forecast['text']}")
    wait_for_a_commit(lab, serving)
    if primary in left:
        after = serving, lab.state(serving)["epoch"]["number"]
        assert after == (primary, epoch), forecast["text"]


def cut_off(lab, *names):
    """They reach each other, and clients reach them."""
    faults.separate(lab, names, set(NAMES) - set(names))


@fault
def cut_the_power_of_a_site(lab, name, rng, undo):
    lose(lab, name, faults.switch_off)


@fault
def cut_off_a_site(lab, name, rng, undo):
    lose(lab, name, cut_off)


@fault
def lose_the_site_of_the_witness(lab, name, rng, undo):
    """The witness is never drawn as a victim."""
    lose(lab, WITNESS, rng.choice([faults.switch_off, cut_off]))


@fault
def cut_between_the_sites(lab, name, rng, undo):
    """Only the witness reaches both. No forecast says what happens then."""
    faults.separate(lab, SITES["dc1"], SITES["dc2"])
