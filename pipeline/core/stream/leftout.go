package stream

// LeftOut describes the results that having and top have kept from being written.
type LeftOut struct {
	Results int
	// Unusable has the names for which no result has had a usable value. It covers all commits of the worker so far,
	// so a name disappears as soon as one result in any sink has such a value.
	Unusable []UnusableName
}

// UnusableName is a name that is probably a mistake, such as mean_sped, or a string by which top is to rank.
type UnusableName struct {
	// Setting is having, top.by or top.per, and Read is the position of the name in the reads of that setting.
	Setting string
	Read    int
	// Example is a value of the wrong type, in JSON. It is empty if the results do not have the name at all.
	Example string
}
