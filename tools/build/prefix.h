// The C++ library headers that the two copies of BoringSSL include in hundreds of files. Parsing
// them once halves the time that those files take to compile.
#include <algorithm>
#include <array>
#include <atomic>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#if __has_include(<ranges>)
#include <ranges>
#endif
