//go:build !purego

// This file has readPlain (plain.go) and nextSpecial (text.go) for AVX2. Neither reads a byte outside b.
// Operands read from right to left: VPCMPGTB b, a, c is c = a > b.

#include "go_asm.h"
#include "textflag.h"

// ALL declares a constant of 32 bytes that repeats a word.
#define ALL(name, word) \
	DATA name+0(SB)/8, $word; \
	DATA name+8(SB)/8, $word; \
	DATA name+16(SB)/8, $word; \
	DATA name+24(SB)/8, $word; \
	GLOBL name(SB), RODATA|NOPTR, $32

ALL(quote<>, 0x2222222222222222)
ALL(backslash<>, 0x5c5c5c5c5c5c5c5c)
ALL(lastControl<>, 0x1f1f1f1f1f1f1f1f)
ALL(zero<>, 0x3030303030303030)
ALL(digitsToLowest<>, 0x5050505050505050) // Adding this turns '0' to '9' into the lowest signed bytes, -128 to -119.
ALL(highestDigit<>, 0x8989898989898989)   // -119
ALL(tenAndOne<>, 0x010a010a010a010a)
ALL(hundredAndOne<>, 0x0001006400010064)
ALL(tenThousandAndOne<>, 0x0001271000012710)

// The 32 bytes at lastBytes+n are a mask of the last n bytes of a vector.
DATA  lastBytes<>+32(SB)/8, $-1
DATA  lastBytes<>+40(SB)/8, $-1
DATA  lastBytes<>+48(SB)/8, $-1
DATA  lastBytes<>+56(SB)/8, $-1
GLOBL lastBytes<>(SB), RODATA|NOPTR, $64

#define BASE   SI
#define LENGTH R8
#define AT     DI

// AHEAD is the distance of a prefetch in bytes. It is long because package records looks at 128 records before it has
// the first of them scanned.
#define AHEAD 65536

// LOAD puts the 32 bytes from AT on into Y0. Near the end of b it takes the last 32 instead, and CX says how many of
// them lie before AT. Shifting a mask of Y0 right by CX lines it up with AT. It changes DX.
//
// A fetch has left the cache by the time it is decoded. Its records lie one after the other in memory, so LOAD also asks
// for the bytes of a later one. That is only a hint to the processor, which cannot fault, whatever lies at the address.
#define LOAD \
	PREFETCHT1 AHEAD(BASE)(AT*1); \
	LEAQ    -32(LENGTH), DX; \
	CMPQ    AT, DX; \
	CMOVQLT AT, DX; \
	VMOVDQU (BASE)(DX*1), Y0; \
	MOVQ    AT, CX; \
	SUBQ    DX, CX

// func nextSpecialVector(b []byte, i int) int
TEXT ·nextSpecialVector(SB), NOSPLIT, $0-40
	MOVQ b_base+0(FP), BASE
	MOVQ b_len+8(FP), LENGTH
	MOVQ i+24(FP), AT

next:
	LOAD
	VPCMPEQB  quote<>(SB), Y0, Y1
	VPCMPEQB  backslash<>(SB), Y0, Y2
	VPMINUB   lastControl<>(SB), Y0, Y3
	VPCMPEQB  Y0, Y3, Y3
	VPOR      Y1, Y2, Y1
	VPOR      Y1, Y3, Y1
	VPMOVMSKB Y1, AX
	SHRQ      CX, AX
	TESTQ     AX, AX
	JNE       found
	LEAQ      32(DX), AT
	CMPQ      AT, LENGTH
	JLT       next
	JMP       done

found:
	TZCNTQ AX, AX
	ADDQ   AX, AT

done:
	MOVQ AT, ret+32(FP)
	VZEROUPPER
	RET

#define WHOLE  BX  // the number of digits before the point
#define PLACES R9  // the number of digits after it
#define POINT  R10 // where the whole part ends
#define END    R11 // where the number ends
#define MINUS  R12 // 1 if the number is negative, and otherwise 0
#define VALUE  R13
#define DIGITS BX  // all digits as one integer, once WHOLE is no longer needed

// func readPlainVector(v *Value, b []byte, at int) (end int)
//
// The first half is the function plain of number.go, and the second half is Value.set with scale.
TEXT ·readPlainVector(SB), NOSPLIT, $0-48
	MOVQ  v+0(FP), VALUE
	MOVQ  b_base+8(FP), BASE
	MOVQ  b_len+16(FP), LENGTH
	MOVQ  at+32(FP), AT
	XORL  MINUS, MINUS
	CMPB  (BASE)(AT*1), $'-'
	SETEQ MINUS
	ADDQ  MINUS, AT // AT is now the first digit.

	// AX gets a bit for each byte that is no digit. The bits beyond the vector, and beyond b, are set too.
	LOAD
	VPADDB    digitsToLowest<>(SB), Y0, Y0
	VPCMPGTB  highestDigit<>(SB), Y0, Y0
	VPMOVMSKB Y0, AX
	NOTL      AX
	SHRQ      CX, AX
	NOTQ      AX

	// The first of these bytes ends the whole part. If it is a point, the second ends the fraction.
	TZCNTQ AX, WHOLE
	LEAQ   (AT)(WHOLE*1), POINT
	MOVQ   POINT, END
	XORL   PLACES, PLACES
	CMPQ   END, LENGTH
	JEQ    count
	CMPB   (BASE)(END*1), $'.'
	JNE    exponent
	BLSRQ  AX, AX
	TZCNTQ AX, AX
	LEAQ   (AT)(AX*1), END
	LEAQ   -1(AX), PLACES
	SUBQ   WHOLE, PLACES
	JEQ    other
	CMPQ   END, LENGTH
	JEQ    count

exponent:
	MOVBLZX (BASE)(END*1), AX
	ORL     $0x20, AX
	CMPL    AX, $'e'
	JEQ     other

count:
	LEAQ (WHOLE)(PLACES*1), CX
	CMPQ CX, $19
	JGT  other
	CMPQ WHOLE, $1
	JLT  other
	JEQ  gather
	CMPB (BASE)(AT*1), $'0'
	JEQ  other

gather:
	TESTQ VALUE, VALUE
	JEQ   done

	// Y0 ends with the fraction, and Y1 has the whole part just before the same place. For 12.345, these are their
	// last bytes, and those of the digits that are blended from them:
	//
	//	Y0  12.345      Y1  :12.34      digits  012345
	ADDQ      PLACES, POINT
	VMOVDQU   -32(BASE)(END*1), Y0
	VMOVDQU   -32(BASE)(POINT*1), Y1
	LEAQ      lastBytes<>(SB), DX
	VMOVDQU   (DX)(PLACES*1), Y2
	VPBLENDVB Y2, Y0, Y1, Y0
	VPSUBB    zero<>(SB), Y0, Y0
	VPAND     (DX)(CX*1), Y0, Y0

	// Each product joins neighbours: to two digits, to four, to eight. Three groups of eight are then added up.
	VPMADDUBSW   tenAndOne<>(SB), Y0, Y0
	VPMADDWD     hundredAndOne<>(SB), Y0, Y0
	VPACKUSDW    Y0, Y0, Y0
	VPMADDWD     tenThousandAndOne<>(SB), Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPEXTRD      $1, X0, DIGITS
	VMOVQ        X1, DX
	MOVL         DX, CX
	SHRQ         $32, DX
	IMULQ        $100000000, DIGITS
	ADDQ         CX, DIGITS
	IMULQ        $100000000, DIGITS
	ADDQ         DX, DIGITS

	MOVQ $const_manyDigits, AX
	CMPQ DIGITS, AX
	JCS  divide

	// This is scale, with its hi in DX and its lo in AX.
	BSRQ   DIGITS, DI
	XORL   $63, DI    // shift
	SHLXQ  DI, DIGITS, SI
	LEAQ   ·tenths(SB), AX
	MOVQ   (AX)(PLACES*8), AX
	MULQ   SI
	MOVQ   DX, R8
	SHRQ   $63, R8    // top
	LEAQ   9(R8), CX
	SHRXQ  CX, DX, CX // m
	ANDL   $0x1ff, DX
	CMPL   DX, $0x1ff
	JNE    tie
	ADDQ   SI, AX
	JCS    doubtful
	JMP    round

tie:
	ORQ  AX, DX
	JNE  round
	MOVL CX, AX
	ANDL $3, AX
	CMPL AX, $1
	JEQ  doubtful

round:
	IMUL3Q $-217706, PLACES, AX
	SARQ   $16, AX
	LEAQ   (1023+63-1)(AX)(R8*1), AX
	SUBQ   DI, AX // e - 1
	SHLQ   $52, AX
	INCQ   CX
	SHRQ   $1, CX
	ADDQ   CX, AX
	JMP    store

doubtful:
	MOVQ DIGITS, AX
	SHRQ $53, AX
	JNE  other

divide:
	VPXOR      X0, X0, X0
	VCVTSI2SDQ DIGITS, X0, X0
	LEAQ       ·exact(SB), AX
	VDIVSD     (AX)(PLACES*8), X0, X0
	VMOVQ      X0, AX

store:
	// AX has the bits of the number without its sign. CX gets its kind, and DIGITS its integer.
	MOVL  $const_Number, CX
	TESTQ PLACES, PLACES
	JEQ   integer
	XORL  DIGITS, DIGITS
	JMP   signed

integer:
	MOVL    $const_Integer, CX
	MOVQ    DIGITS, DX
	TESTQ   DX, DX
	JLT     other // An int64 cannot hold it.
	NEGQ    DX
	TESTL   MINUS, MINUS
	CMOVQNE DX, DIGITS

signed:
	SHLQ $63, MINUS
	ORQ  MINUS, AX
	MOVB CX, Value_Kind(VALUE)
	MOVQ DIGITS, Value_Integer(VALUE)
	MOVQ AX, Value_Number(VALUE)

done:
	MOVQ END, end+40(FP)
	VZEROUPPER
	RET

other:
	MOVQ $0, end+40(FP)
	VZEROUPPER
	RET
