// Has tcmalloc take its memory in huge pages, where the kernel gives them to those who ask. A
// request touches records all over the heap, and with small pages the processor must look up
// nearly each of their addresses. Linked into parleyd only, and only together with tcmalloc.
#include <gperftools/malloc_extension.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstddef>

#include "base/units.h"

namespace parley::daemon {
namespace {

class HugePages final : public SysAllocator {
 public:
  explicit HugePages(SysAllocator& plain) : plain_(plain) {}

  // Who does not ask for `actual` has no use for more than `size`.
  void* Alloc(std::size_t size, std::size_t* actual, std::size_t alignment) override {
    const std::size_t whole = (size + kPage - 1) / kPage * kPage;
    if (actual == nullptr || whole < size) return plain_.Alloc(size, actual, alignment);
    void* const memory = plain_.Alloc(whole, actual, std::max(alignment, kPage));
    // If the kernel refuses, the pages are small, and all else is the same.
    if (memory != nullptr) (void)madvise(memory, whole, MADV_HUGEPAGE);
    return memory;
  }

 private:
  static constexpr std::size_t kPage = 2_MiB;
  SysAllocator& plain_;
};

// Before main(), while there is one thread. The allocator is asked until the process has ended.
[[gnu::constructor]] void use_huge_pages() {
  MallocExtension& heap = *MallocExtension::instance();
  SysAllocator* const plain = heap.GetSystemAllocator();
  if (plain != nullptr) heap.SetSystemAllocator(new HugePages(*plain));
}

}  // namespace
}  // namespace parley::daemon
