package sessionwindows

// MostGroups returns the number of groups in the partition's largest open pane.
func (p *Partition) MostGroups() int {
	most := 0
	for _, pn := range p.open {
		most = max(most, pn.groups)
	}
	return most
}
