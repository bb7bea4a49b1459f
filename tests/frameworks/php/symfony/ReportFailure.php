<?php

namespace App;

// <quickstart> 4
// </quickstart>
