"""Prints each failed test with the start of its panic message, from nextest's JUnit reports.

Usage: failed_tests.py REPORT...
"""

import sys
from xml.etree import ElementTree

MAX_CHARACTERS = 1_500


def main() -> None:
    for report in sys.argv[1:]:
        for case in ElementTree.parse(report).iter("testcase"):
            for failure in [*case.iter("failure"), *case.iter("error")]:
                reason = failure.text or failure.get("type", "")
                print(f"\n{case.attrib['name']}\n{reason[:MAX_CHARACTERS]}")


if __name__ == "__main__":
    main()
