add_library(history STATIC journal.cc plan.cc series.cc snapshot.cc)

if(STELLWERK_TESTS)
  add_unit_tests(history)
endif()
add_fuzzers(history)
