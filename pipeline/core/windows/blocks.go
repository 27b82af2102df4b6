package windows

import (
	"math"
	mathbits "math/bits"
	"slices"
)

// This file allocates the memory in which group states keep their few records (see few.go).
//
// A block has room for a few records of one width, which is the number of values in a record. Blocks of the
// same size and width make a class, and up to 64 of them are allocated together as a chunk. A block is known by a
// number, so that a group state needs no pointer. For example, 130 = 2*64 + 2 is the third block of chunk 2.
//
// A chunk has a bit for each of its blocks that is free. Once all are, the chunk can be left to the garbage collector.

const (
	// noBlock is the block of a state without records. It is in chunk 0, which has no memory.
	noBlock = 0
	// blocksPerChunk is the most blocks that a chunk can have.
	blocksPerChunk = 64
	// usualBlocksPerChunk is how many blocks a full chunk asks memory for. The allocator rounds that up by at most an
	// eighth, and the further blocks use what would otherwise be wasted.
	usualBlocksPerChunk = 56
	// largeChunk is the most values that a chunk of several blocks asks memory for. Topics with different fields have
	// different classes, and each class can have a chunk that is nearly unused.
	largeChunk = 8 << 10
	// vectorSlack is the number of unused values after the last record. functions.Few reads records in vectors of four
	// values, and masks the lanes beyond the end. QEMU reads the masked lanes too, so there has to be memory for them.
	vectorSlack = 3
)

// blockCapacities lists how many records the blocks of each class hold. They grow in small steps instead of doubling,
// because there are many group states.
var blockCapacities = [...]int{3, 6, 9, 12, maxFewRecords, 24, 36, 52, 72, 104, maxQuantileRecords}

// blockPool hands out blocks and takes them back.
type blockPool struct {
	// chunks is indexed by the number of the chunk. freeChunks lists its entries that are not in use.
	chunks     []blockChunk
	freeChunks []int32
	// classes is indexed by width. An entry is nil until a block of that width is needed.
	classes []*[len(blockCapacities)]blockClass
	// used is the number of blocks that states have, and spare is the number of blocks in chunks that are entirely free.
	used  int
	spare int
	// usedValues and spareValues are the sizes of these blocks.
	usedValues  int
	spareValues int
	// withTimes is true if each record ends with its event time.
	withTimes bool
}

// blockClass keeps track of the chunks for one capacity and width.
type blockClass struct {
	// open lists the chunks that have a free block. Blocks are taken from the last one.
	open []int32
	// lastRequest is how many blocks the newest chunk asked memory for. It doubles, so that a small pipeline stays small.
	lastRequest int
}

// blockChunk is the memory of several blocks.
type blockChunk struct {
	values    []float64
	blockSize int // the number of values in a block
	// width and stride are those of fewRecords.
	width  int
	stride int
	// all has a bit for each block of the chunk, and free has those of the free blocks.
	all   uint64
	free  uint64
	class *blockClass
	// samples says for each block how many of its values count against max_samples. It is nil until some do.
	samples []int32
}

// holds reports whether a block of the chunk has room for count records of a width.
func (c *blockChunk) holds(count, width int) bool {
	return c.width >= width && c.blockSize >= count*c.stride
}

func newBlockPool(withTimes bool) blockPool {
	return blockPool{chunks: []blockChunk{{stride: 1}}, withTimes: withTimes}
}

// strideOf returns the length of a record with width inputs. It is never 0, so a record without inputs keeps its time.
func (bp *blockPool) strideOf(width int) int {
	if bp.withTimes || width == 0 {
		return width + 1
	}
	return width
}

// chunkOf returns the chunk that a block is in. The pointer is valid until the next call of get.
func (bp *blockPool) chunkOf(block int32) *blockChunk {
	return &bp.chunks[uint32(block)/blocksPerChunk]
}

// view points r at the first count records of a block. The capacity of their slice is that of the block.
//
// It fills r in place because it runs for nearly every record, and copying a returned struct is measurably slower.
func (bp *blockPool) view(r *fewRecords, block int32, count int) {
	c := bp.chunkOf(block)
	from := int(uint32(block)%blocksPerChunk) * c.blockSize
	r.rows = c.values[from : from+count*c.stride : from+c.blockSize]
	r.width = c.width
	r.stride = c.stride
}

// get returns a block for at least count records of a width. Its memory is not cleared.
func (bp *blockPool) get(count, width int) int32 {
	class, capacity := bp.classOf(count, width)
	if len(class.open) == 0 {
		bp.addChunk(class, capacity, width)
	}
	last := len(class.open) - 1
	chunk := class.open[last]
	c := &bp.chunks[chunk]
	if c.free == c.all {
		bp.countSpare(c, -1)
	}
	position := mathbits.TrailingZeros64(c.free)
	c.free &^= 1 << position
	if c.free == 0 {
		class.open = class.open[:last]
	}
	bp.used++
	bp.usedValues += c.blockSize
	return chunk*blocksPerChunk + int32(position)
}

// classOf returns the class with the smallest blocks that hold count records of a width, and how many they hold.
func (bp *blockPool) classOf(count, width int) (class *blockClass, capacity int) {
	for len(bp.classes) <= width {
		bp.classes = append(bp.classes, nil)
	}
	if bp.classes[width] == nil {
		bp.classes[width] = new([len(blockCapacities)]blockClass)
	}
	i := 0
	for blockCapacities[i] < count {
		i++
	}
	return &bp.classes[width][i], blockCapacities[i]
}

// addChunk adds a chunk of free blocks to a class.
func (bp *blockPool) addChunk(class *blockClass, capacity, width int) {
	blockSize := capacity * bp.strideOf(width)
	mostBlocks := min(max(largeChunk/blockSize, 1), usualBlocksPerChunk)
	class.lastRequest = min(max(2*class.lastRequest, smallestSlab), mostBlocks)
	values := slices.Grow([]float64(nil), class.lastRequest*blockSize+vectorSlack)
	blocks := min((cap(values)-vectorSlack)/blockSize, blocksPerChunk)
	all := uint64(math.MaxUint64) >> (blocksPerChunk - blocks)

	chunk := takeSlot(&bp.chunks, &bp.freeChunks)
	bp.chunks[chunk] = blockChunk{
		values:    values[:blocks*blockSize],
		blockSize: blockSize,
		width:     width,
		stride:    bp.strideOf(width),
		all:       all,
		free:      all,
		class:     class,
	}
	class.open = append(class.open, chunk)
	bp.countSpare(&bp.chunks[chunk], 1)
}

// put takes back a block.
func (bp *blockPool) put(block int32) {
	chunk := block / blocksPerChunk
	c := &bp.chunks[chunk]
	if c.free == 0 {
		c.class.open = append(c.class.open, chunk)
	}
	c.free |= 1 << (block % blocksPerChunk)
	if c.free == c.all {
		bp.countSpare(c, 1)
	}
	if c.samples != nil {
		c.samples[block%blocksPerChunk] = 0
	}
	bp.used--
	bp.usedValues -= c.blockSize
}

// countSpare adds the blocks of a chunk to the spare ones if sign is 1, and takes them away if it is -1.
func (bp *blockPool) countSpare(c *blockChunk, sign int) {
	bp.spare += sign * mathbits.Len64(c.all)
	bp.spareValues += sign * len(c.values)
}

// samples returns how many values of a block count against max_samples.
func (bp *blockPool) samples(block int32) int {
	c := bp.chunkOf(block)
	if c.samples == nil {
		return 0
	}
	return int(c.samples[block%blocksPerChunk])
}

// addSamples notes that n more values of a block count against max_samples.
func (bp *blockPool) addSamples(block int32, n int) {
	if n == 0 {
		return
	}
	c := bp.chunkOf(block)
	if c.samples == nil {
		c.samples = make([]int32, mathbits.Len64(c.all))
	}
	c.samples[block%blocksPerChunk] += int32(n)
}

// shrink gives up a quarter of the entirely free chunks in each class, rounded up.
func (bp *blockPool) shrink() {
	for _, ofWidth := range bp.classes {
		if ofWidth == nil {
			continue
		}
		for i := range ofWidth {
			bp.shrinkClass(&ofWidth[i])
		}
	}
}

func (bp *blockPool) shrinkClass(class *blockClass) {
	kept := class.open[:0]
	freeSoFar := 0
	for _, chunk := range class.open {
		c := &bp.chunks[chunk]
		isFree := c.free == c.all
		if isFree {
			freeSoFar++
		}
		if !isFree || freeSoFar%4 != 1 {
			kept = append(kept, chunk)
			continue
		}
		bp.countSpare(c, -1)
		*c = blockChunk{}
		bp.freeChunks = append(bp.freeChunks, chunk)
	}
	class.open = kept
}
