//go:build !purego

// This file is the arithmetic of lanes.go, four lanes at a time. It rounds where pair.go rounds,
// so the bits are the same. Operands read from right to left: VSUBPD b, a, c is c = a - b.

#include "go_asm.h"
#include "textflag.h"

// FOUR declares a constant that is the same in all four lanes.
#define FOUR(name, bits) \
	DATA name+0(SB)/8, $bits; \
	DATA name+8(SB)/8, $bits; \
	DATA name+16(SB)/8, $bits; \
	DATA name+24(SB)/8, $bits; \
	GLOBL name(SB), RODATA|NOPTR, $32

FOUR(zero<>, 0)
FOUR(one<>, 0x3ff0000000000000)
FOUR(sign<>, 0x8000000000000000)
FOUR(allButSign<>, 0x7fffffffffffffff)
FOUR(infinity<>, 0x7ff0000000000000)
FOUR(leastModerate<>, const_leastModerate)
FOUR(greatestModerate<>, const_greatestModerate)
FOUR(missingKey<>, const_missingKey)

DATA  laneNumbers<>(SB)/4, $0x03020100
GLOBL laneNumbers<>(SB), RODATA|NOPTR, $4

// The comparisons of VCMPPD. With a NaN, all are false.
#define EQUAL   $0x00
#define ORDERED $0x07
#define LESS    $0x11
#define GREATER $0x1e

// TWOSUM is a, b = twoSum(a, b). It changes Y13 and Y14.
#define TWOSUM(a, b) \
	VADDPD  b, a, Y13; \
	VSUBPD  a, Y13, Y14; \
	VSUBPD  Y14, b, b; \
	VSUBPD  Y14, Y13, Y14; \
	VSUBPD  Y14, a, Y14; \
	VADDPD  b, Y14, b; \
	VMOVAPD Y13, a

// FASTSUM is a, b = fastSum(a, b). It changes Y13 and Y14.
#define FASTSUM(a, b) \
	VADDPD  b, a, Y13; \
	VSUBPD  a, Y13, Y14; \
	VSUBPD  Y14, b, b; \
	VMOVAPD Y13, a

// GATHER is hi, lo = pair{hi, lo}.gather(x, e). It changes x, Y13 and Y14.
#define GATHER(hi, lo, x, e) \
	TWOSUM(hi, x); \
	VADDPD e, x, x; \
	VADDPD x, lo, lo

// EACH and END enclose the body of a step. The body finds a in Y0 and Y1, and b in Y2 and Y3.
// Its result is fastSum(Y0, Y1).
#define EACH \
	MOVQ    to+0(FP), DI; \
	MOVQ    a+8(FP), SI; \
	MOVQ    b+16(FP), DX; \
	MOVQ    n+24(FP), CX; \
	XORQ    AX, AX; \
next: \
	VMOVUPD pairs_hi(SI)(AX*8), Y0; \
	VMOVUPD pairs_lo(SI)(AX*8), Y1; \
	VMOVUPD pairs_hi(DX)(AX*8), Y2; \
	VMOVUPD pairs_lo(DX)(AX*8), Y3

#define END \
	FASTSUM(Y0, Y1); \
	VMOVUPD Y0, pairs_hi(DI)(AX*8); \
	VMOVUPD Y1, pairs_lo(DI)(AX*8); \
	ADDQ    $4, AX; \
	CMPQ    AX, CX; \
	JLT     next; \
	VZEROUPPER; \
	RET

#define PLUS \
	TWOSUM(Y0, Y2); \
	TWOSUM(Y1, Y3); \
	VADDPD Y1, Y2, Y1; \
	FASTSUM(Y0, Y1); \
	VADDPD Y3, Y1, Y1

TEXT ·plusAVX2(SB), NOSPLIT, $0-32
	EACH
	PLUS
	END

TEXT ·minusAVX2(SB), NOSPLIT, $0-32
	EACH
	VXORPD sign<>(SB), Y2, Y2
	VXORPD sign<>(SB), Y3, Y3
	PLUS
	END

TEXT ·timesAVX2(SB), NOSPLIT, $0-32
	EACH
	VMULPD      Y2, Y1, Y1
	VFMADD231PD Y3, Y0, Y1 // a.hi*b.lo + a.lo*b.hi
	VMULPD      Y2, Y0, Y4 // p.hi
	VFMSUB213PD Y4, Y0, Y2 // p.lo
	VADDPD      Y1, Y2, Y1
	VMOVAPD     Y4, Y0
	END

TEXT ·overAVX2(SB), NOSPLIT, $0-32
	EACH
	VDIVPD       Y2, Y0, Y4 // q
	VFNMADD231PD Y2, Y4, Y0 // a.hi - q*n
	VADDPD       Y1, Y0, Y1
	VDIVPD       Y2, Y1, Y1
	VMOVAPD      Y4, Y0
	END

TEXT ·sqrtAVX2(SB), NOSPLIT, $0-32
	EACH
	VSQRTPD      Y0, Y4     // r
	VFNMADD231PD Y4, Y4, Y0 // a.hi - r*r
	VADDPD       Y1, Y0, Y1
	VADDPD       Y4, Y4, Y2
	VDIVPD       Y2, Y1, Y1
	VCMPPD       EQUAL, zero<>(SB), Y4, Y2
	VANDNPD      Y4, Y2, Y0 // if r is 0, both halves are
	VANDNPD      Y1, Y2, Y1
	END

// The registers of foldAVX2.
#define N        Y0
#define K        Y1
#define S1HI     Y2
#define S1LO     Y3
#define S2HI     Y4
#define S2LO     Y5
#define LEAST    Y6
#define GREATEST Y7
#define EXTREME  Y8  // a value was not moderate
#define INSIDE   Y9  // the lane has a column; other lanes read no memory
#define D        Y10 // x, then x - k
#define E        Y11

// FINDINSIDE sets INSIDE from the number of columns that are left. It changes Y13 and Y14.
#define FINDINSIDE(columns) \
	VMOVQ        columns, X13; \
	VPBROADCASTQ X13, Y13; \
	VPMOVZXBQ    laneNumbers<>(SB), Y14; \
	VPCMPGTQ     Y14, Y13, INSIDE

TEXT ·foldAVX2(SB), NOSPLIT, $0-56
	MOVQ to+0(FP), DI
	MOVQ values_base+8(FP), SI
	MOVQ stride+40(FP), DX
	MOVQ columns+48(FP), CX

fourColumns:
	FINDINSIDE(CX)
	VXORPD       N, N, N
	VXORPD       K, K, K
	VXORPD       S1HI, S1HI, S1HI
	VXORPD       S1LO, S1LO, S1LO
	VXORPD       S2HI, S2HI, S2HI
	VXORPD       S2LO, S2LO, S2LO
	VXORPD       EXTREME, EXTREME, EXTREME
	VMOVUPD      infinity<>(SB), LEAST
	VXORPD       sign<>(SB), LEAST, GREATEST
	MOVQ         SI, AX
	MOVQ         rows+32(FP), BX

row:
	// If x is NaN or equal to an extreme, the extreme stays.
	VMASKMOVPD (AX), INSIDE, D
	VMINPD     LEAST, D, LEAST
	VMAXPD     GREATEST, D, GREATEST

	// A size outside the moderate ones sets its bits in EXTREME. 0 has none.
	VANDPD allButSign<>(SB), D, Y12
	VCMPPD LESS, leastModerate<>(SB), Y12, Y13
	VCMPPD GREATER, greatestModerate<>(SB), Y12, Y14
	VORPD  Y14, Y13, Y13
	VANDPD Y13, Y12, Y12
	VORPD  Y12, EXTREME, EXTREME

	// The first value becomes k. If x is missing, it adds 0 - 0, and does not count.
	VCMPPD ORDERED, D, D, Y12
	VANDPD Y12, D, D
	VCMPPD EQUAL, zero<>(SB), N, Y13
	VANDPD Y13, D, Y13
	VORPD  Y13, K, K
	VANDPD one<>(SB), Y12, Y13
	VADDPD Y13, N, N
	VANDPD Y12, K, E

	// d, e = twoDiff(x, k)
	VXORPD sign<>(SB), E, E
	TWOSUM(D, E)

	// Y12, Y15 = square(d, e)
	VMULPD      D, D, Y12
	VMOVAPD     Y12, Y15
	VFMSUB231PD D, D, Y15
	VADDPD      D, D, Y13
	VFMADD231PD E, Y13, Y15

	GATHER(S1HI, S1LO, D, E)
	GATHER(S2HI, S2LO, Y12, Y15)
	LEAQ (AX)(DX*8), AX
	DECQ BX
	JGT  row

	TWOSUM(S1HI, S1LO)
	TWOSUM(S2HI, S2LO)
	VPCMPEQQ zero<>(SB), EXTREME, Y13
	VANDPD   Y13, N, N
	VMOVUPD  N, (summary_n+pairs_hi)(DI)
	VMOVUPD  K, (summary_k+pairs_hi)(DI)
	VMOVUPD  S1HI, (summary_s1+pairs_hi)(DI)
	VMOVUPD  S1LO, (summary_s1+pairs_lo)(DI)
	VMOVUPD  S2HI, (summary_s2+pairs_hi)(DI)
	VMOVUPD  S2LO, (summary_s2+pairs_lo)(DI)
	VMOVUPD  LEAST, summary_least(DI)
	VMOVUPD  GREATEST, summary_greatest(DI)
	ADDQ     $32, SI
	ADDQ     $32, DI
	SUBQ     $4, CX
	JGT      fourColumns
	VZEROUPPER
	RET

// The following two functions are toKeys and exchange of network.go.

#define KEYROW (const_FewColumns*8) // the size of a keyRow

TEXT ·toKeysAVX2(SB), NOSPLIT, $0-64
	MOVQ    keys_base+0(FP), DI
	MOVQ    values_base+24(FP), SI
	MOVQ    stride+48(FP), DX
	MOVQ    columns+56(FP), CX
	VPXOR   Y3, Y3, Y3
	VMOVDQU missingKey<>(SB), Y4

fourColumns:
	FINDINSIDE(CX)
	MOVQ SI, AX
	MOVQ DI, R8
	MOVQ keys_len+8(FP), BX

row:
	VMASKMOVPD (AX), INSIDE, Y0
	VPCMPGTQ   Y0, Y3, Y1
	VPSRLQ     $1, Y1, Y1
	VPXOR      Y0, Y1, Y1 // flip
	VCMPPD     ORDERED, Y0, Y0, Y2
	VBLENDVPD  Y2, Y1, Y4, Y1
	VMOVDQU    Y1, (R8)
	LEAQ       (AX)(DX*8), AX
	ADDQ       $KEYROW, R8
	DECQ       BX
	JGT        row

	ADDQ $32, SI
	ADDQ $32, DI
	SUBQ $4, CX
	JGT  fourColumns
	VZEROUPPER
	RET

// EXCHANGE orders four columns of the rows at SI and DI, and goes to nextRow if they were the last. AVX2 has no minimum
// of 64-bit integers, so it flips the bits in which two keys differ if they are in the wrong order.
#define EXCHANGE(column) \
	VMOVDQU  (column*8)(SI), Y0; \
	VMOVDQU  (column*8)(DI), Y1; \
	VPCMPGTQ Y1, Y0, Y2; \
	VPXOR    Y1, Y0, Y3; \
	VPAND    Y2, Y3, Y3; \
	VPXOR    Y3, Y0, Y0; \
	VPXOR    Y3, Y1, Y1; \
	VMOVDQU  Y0, (column*8)(SI); \
	VMOVDQU  Y1, (column*8)(DI); \
	CMPQ     CX, $(column+4); \
	JLE      nextRow

// Rows are counted in bytes here. AX is the earlier row, and BX is the first one that has no row to be compared with.
TEXT ·exchangeAVX2(SB), NOSPLIT, $0-56
	MOVQ  keys_base+0(FP), R8
	MOVQ  keys_len+8(FP), BX
	MOVQ  bit+24(FP), R9
	MOVQ  first+32(FP), R10
	MOVQ  distance+40(FP), DX
	MOVQ  columns+48(FP), CX
	IMULQ $KEYROW, BX
	IMULQ $KEYROW, R9
	IMULQ $KEYROW, R10
	IMULQ $KEYROW, DX
	SUBQ  DX, BX
	MOVQ  R9, R11
	NOTQ  R11
	MOVQ  R10, AX
	JMP   check

row:
	LEAQ (R8)(AX*1), SI
	LEAQ (SI)(DX*1), DI

	// These four vectors are the FewColumns keys of a row.
	EXCHANGE(0)
	EXCHANGE(4)
	EXCHANGE(8)
	EXCHANGE(12)

nextRow:
	ORQ  R9, AX
	ADDQ $KEYROW, AX
	ANDQ R11, AX
	ORQ  R10, AX

check:
	CMPQ AX, BX
	JLT  row
	VZEROUPPER
	RET
