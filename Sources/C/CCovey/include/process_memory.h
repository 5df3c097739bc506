#pragma once

/// Makes all threads allocate from one heap. Call it early. By default glibc gives each thread a heap of its own, and
/// other threads cannot reuse memory that was freed there. With the few threads of a gateway that costs memory and
/// gains nothing.
void covey_share_one_heap(void);

/// Returns the pages of code and constants that have been read so far to the kernel. Pages that are used again come
/// back from the page cache; pages that only the start needed stay out of memory.
void covey_drop_code_pages(void);
/// Returns whole unused pages of the heap to the kernel, for example after a burst.
void covey_trim_heap(void);
