"""The holder of the site's address leaves while a meter sends, and no acknowledged message is lost."""

from boards import ADDRESS, Endpoint, Meter, cut_power, new_site
from gateways import program, until

holder, other = new_site(2)
with Meter(Endpoint(ADDRESS)) as meter:
    meter.wait_until_read(other)
    holder.run(f"{program} leave")
    assert not holder.has_address(), "the board has left with the address"
    cut_power(holder)
    meter.wait_until_read(other)
until("the other board has all messages", lambda: other.stored() >= set(meter.acknowledged))
print(f"all {len(meter.acknowledged)} messages are stored")
print("passed")
