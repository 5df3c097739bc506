#ifndef CTOML_BOUNDS_H
#define CTOML_BOUNDS_H

#include <cstddef>
#include <cstdint>

namespace ctoml {

/// Maximum nesting of values, and maximum number of parts of a dotted key. Real configurations need four. toml++ and
/// its destructors use recursion for each level, so the product of both limits bounds the stack.
constexpr std::size_t deepest_value = 16;
constexpr std::size_t longest_dotted_key = 16;

/// The position at which a text exceeds a limit that toml++ does not check.
struct broken_bound {
    const char *message;
    std::uint32_t line;
    std::uint32_t column;
};

/// Finds dotted keys with too many parts. Strings and comments are skipped as TOML defines them. `message` is null if
/// there are none.
broken_bound find_broken_bound(const char *text, std::size_t length) noexcept;

}  // namespace ctoml

#endif
