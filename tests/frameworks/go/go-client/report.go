package main

// <quickstart> 3
// </quickstart>
