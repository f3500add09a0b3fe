// Finds a readable name for a disk with a generic kernel name: /sys/class/block, Documentation/ABI/stable/sysfs-block.
#pragma once

#include "scanner/files/sysfs_attribute.hpp"

#include <string>
#include <string_view>

namespace stellwerk {

// For a device-mapper device, its name in /dev/mapper. For an NVMe disk MODEL_SERIAL, and for its partitions with the
// suffix -partN, as in /dev/disk/by-id. Empty if there is none.
inline std::string diskAlias(Reader& reader, const std::string& sysRoot, std::string_view device) {
  const std::string folder = sysRoot + "/class/block/" + std::string(device);
  if (device.starts_with("dm-")) {
    return readAttribute(reader, folder + "/dm/name");
  }
  if (!device.starts_with("nvme")) {
    return {};
  }
  const std::string partition = readAttribute(reader, folder + "/partition");
  const std::string disk = partition.empty() ? folder : folder + "/..";
  const std::string model = readAttribute(reader, disk + "/device/model");
  const std::string serial = readAttribute(reader, disk + "/device/serial");
  if (model.empty() || serial.empty()) {
    return {};
  }
  std::string alias;
  for (const char c : model + "_" + serial) {
    if (c != ' ') {
      alias += c;
    } else if (alias.back() != '_') {
      alias += '_';
    }
  }
  return partition.empty() ? alias : alias + "-part" + partition;
}

} // namespace stellwerk
