// Reads a file of `NAME VALUE` lines, of which some are metrics.
#pragma once

#include "base/number.hpp"
#include "scanner/collector.hpp"
#include "scanner/files/flat_names.hpp"

#include <fcntl.h>
#include <optional>

namespace stellwerk {

class FlatFile final : public Collector {
public:
  // Returns the series for a name, or std::nullopt to skip the line.
  using SeriesOf = std::optional<NamedSeries> (*)(std::string_view name);

  FlatFile(std::string path, SeriesOf seriesOf) : path_(std::move(path)), seriesOf_(seriesOf) {}

  void collect(ScanContext& context) override {
    std::string_view text;
    if (!file_.read(context.reader, AT_FDCWD, path_.c_str(), text, ReadWhole::Loop)) {
      return;
    }
    names_.restart();
    Cursor cursor(text);
    while (!cursor.done()) {
      Cursor line(cursor.line());
      auto& series = names_.next(line.word(), seriesOf_);
      std::uint64_t value = 0;
      if (series && parseUnsigned(line.word(), value)) {
        series->set(context.series, value);
      }
    }
  }

private:
  std::string path_;
  SeriesOf seriesOf_;
  KeptFile file_;
  FlatNames<std::optional<NamedSeries>> names_;
};

} // namespace stellwerk
