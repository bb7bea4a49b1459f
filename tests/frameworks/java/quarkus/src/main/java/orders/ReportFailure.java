package orders;

// <quickstart> 3
// </quickstart>
