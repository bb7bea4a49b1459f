package main

// <quickstart> 7
// </quickstart>
