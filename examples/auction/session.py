"""Holds one auction, using a client that openapi-python-client has generated. See README.md."""

import sys
import time
import uuid

from auctions_client import AuthenticatedClient
from auctions_client.api.default import (
    get_auctions_by_id,
    get_leaderboard,
    get_wallets_by_id,
    post_auctions_by_id_bids,
    post_wallets_by_id_deposits,
    put_auctions_by_id,
)
from auctions_client.models import BidInput, DepositInput, OpenInput, Problem

run = uuid.uuid4().hex[:8]  # makes the names unique, so that the script can run again
lot = f"lamp{run}"
ada, sam = (AuthenticatedClient(sys.argv[1], token=name + run, raise_on_unexpected_status=True) for name in ("ada", "sam"))

for _ in range(2):  # the repeated deposit has no effect
    free = post_wallets_by_id_deposits.sync(ada.token, client=ada, body=DepositInput(cents=100), idempotency_key="first")
    assert free == 100, free

print("The auction ends at", put_auctions_by_id.sync(lot, client=sam, body=OpenInput(title="lamp", minimum=10, seconds=10)))

refusal = post_auctions_by_id_bids.sync(lot, client=ada, body=BidInput(cents=5), idempotency_key=str(uuid.uuid4()))
assert isinstance(refusal, Problem) and refusal.code == "auction.TooLow.v1" and not refusal.retryable, refusal
assert post_auctions_by_id_bids.sync(lot, client=ada, body=BidInput(cents=30), idempotency_key=str(uuid.uuid4())) == 1

deadline = time.monotonic() + 120
while (auction := get_auctions_by_id.sync(lot, client=ada)).status != "settled":
    assert time.monotonic() < deadline, auction
    time.sleep(0.2)

assert get_wallets_by_id.sync(ada.token, client=ada).free == 70
assert get_wallets_by_id.sync(sam.token, client=sam).free == 30
assert get_wallets_by_id.sync(sam.token, client=ada).status == 403
assert get_leaderboard.sync(client=ada)[ada.token] == 30
print(f"{auction.best.bidder} has bought the {auction.title} for {auction.best.cents} cents.")
