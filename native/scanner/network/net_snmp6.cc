// /proc/net/snmp6: proc_pid_net(5). `Ip6InReceives 12` lines, without those of single interfaces.
#include "scanner/files/flat_file.hpp"

namespace stellwerk {
namespace {

// Names match those of IPv4: `net.Ip6.InReceives` and `net.Ip.InReceives`.
std::optional<NamedSeries> seriesOfCounter(std::string_view name) {
  for (std::string_view prefix : {"Icmp6", "UdpLite6", "Udp6", "Ip6"}) {
    if (name.starts_with(prefix) && name.size() > prefix.size()) {
      return NamedSeries("net." + std::string(prefix) + "." + std::string(name.substr(prefix.size())), Kind::Counter);
    }
  }
  return std::nullopt;
}

} // namespace

std::unique_ptr<Collector> makeNetSnmp6(const ScanOptions& options) { return std::make_unique<FlatFile>(options.procRoot + "/net/snmp6", seriesOfCounter); }

} // namespace stellwerk
