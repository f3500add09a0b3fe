// Selects the packets that a node of a test network may send and receive, with one nftables table that is replaced as a
// whole. Kernel documentation: nft(8), include/uapi/linux/netfilter/nf_tables.h, nfnetlink.h.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <netinet/in.h>
#include <string>
#include <vector>

namespace stellwerk {

// The rules apply in this order: accept, drop, random loss, everything else.
struct PacketChain {
  std::vector<in_addr> accept; // source addresses
  std::vector<in_addr> drop;
  unsigned lossPercent = 0; // 0 to 100
  bool pass = true;         // whether other packets pass
};

// Packets are dropped only when they arrive. Dropping them at the sender would report EPERM to the program, which a
// broken network does not do.
struct PacketFilter {
  PacketChain input;
  PacketChain forward;
};

// Replaces the whole filter of the network namespace `netns` (a descriptor) in one step; `lo` is always open. After a
// failure the old filter stays. EOPNOTSUPP or EPROTONOSUPPORT means that the kernel has no nf_tables.
Result<Done> filterPackets(const PacketFilter& filter, int netns);

// Packets that the calling thread's network forwards to the interface get the interface's address as their source. Uses
// one nftables table that is replaced as a whole.
Result<Done> masquerade(const std::string& interface);

} // namespace stellwerk
