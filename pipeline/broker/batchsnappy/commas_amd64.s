//go:build !purego

// This file is copyMembers of commas.go for AVX2, in which one vector has reach bytes.

#include "go_asm.h"
#include "textflag.h"

#define OUT        DI  // where the next byte of dst goes
#define BLOCK      SI
#define LAST       R8  // the largest at for which enough bytes follow
#define AT         R9
#define OTHER      R10
#define FROM       R11 // the comma after AT
#define OTHER_FROM R12 // the comma after OTHER
#define COMMAS     Y2

// func copyMembersAVX2(dst, block []byte, at, other int) (size, nextAt, nextOther int)
TEXT ·copyMembersAVX2(SB), NOSPLIT, $0-88
	MOVQ         dst_base+0(FP), OUT
	MOVQ         block_base+24(FP), BLOCK
	MOVQ         block_len+32(FP), LAST
	SUBQ         $(const_reach+const_longestCopy), LAST
	MOVQ         at+48(FP), AT
	MOVQ         other+56(FP), OTHER
	MOVL         $',', AX
	VMOVD        AX, X2
	VPBROADCASTB X2, COMMAS

member:
	CMPQ AT, LAST
	JGT  done

	// Find the two commas. Y0 begins with the literal, and AX is its length. TZCNT sets the carry if there is no bit.
	VMOVDQU   (BLOCK)(AT*1), Y0
	VPCMPEQB  Y0, COMMAS, Y1
	VPMOVMSKB Y1, AX
	TZCNTL    AX, AX
	JCS       done
	VPCMPEQB  (BLOCK)(OTHER*1), COMMAS, Y1
	VPMOVMSKB Y1, BX
	TZCNTL    BX, BX
	JCS       done
	LEAQ      (AT)(AX*1), FROM
	LEAQ      (OTHER)(BX*1), OTHER_FROM
	MOVQ      FROM, DX
	SUBQ      OTHER_FROM, DX // the distance
	JLE       done

	// CX gets the length of the match, from a bit for each of the next 64 bytes that differs.
	VMOVDQU   (BLOCK)(FROM*1), Y1
	VMOVDQU   32(BLOCK)(FROM*1), Y3
	VPCMPEQB  (BLOCK)(OTHER_FROM*1), Y1, Y1
	VPCMPEQB  32(BLOCK)(OTHER_FROM*1), Y3, Y3
	VPMOVMSKB Y1, CX
	VPMOVMSKB Y3, BX
	SHLQ      $32, BX
	ORQ       BX, CX
	NOTQ      CX
	TZCNTQ    CX, CX
	JCS       done
	CMPQ      CX, $const_shortestCopy
	JLT       done

	// Write the literal, unless it is empty. The copy then overwrites what the vector has beyond it.
	TESTQ   AX, AX
	JEQ     copy
	LEAL    -4(AX*4), BX
	MOVB    BX, (OUT)
	VMOVDQU Y0, 1(OUT)
	LEAQ    1(OUT)(AX*1), OUT

copy:
	LEAL (const_longCopyTag-4)(CX*4), BX
	MOVB BX, (OUT)
	MOVW DX, 1(OUT)
	ADDQ $3, OUT
	LEAQ (FROM)(CX*1), AT
	LEAQ (OTHER_FROM)(CX*1), OTHER
	JMP  member

done:
	SUBQ dst_base+0(FP), OUT
	MOVQ OUT, size+64(FP)
	MOVQ AT, nextAt+72(FP)
	MOVQ OTHER, nextOther+80(FP)
	VZEROUPPER
	RET
