"""Runs ClickHouse in the folder that the argument names, for servers.py.

Each line of the input is SQL in a JSON string. Each line of the output is its answer, as tab-separated rows in a JSON string.
"""

import json
import sys

import chdb

if __name__ == "__main__":
    connection = chdb.connect(sys.argv[1])
    for line in sys.stdin:
        answer = connection.query(json.loads(line), "TabSeparatedRaw")
        print(json.dumps(answer.bytes().decode()), flush=True)
    connection.close()
