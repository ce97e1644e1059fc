"""A DNS server on the given address that resolves every name ending in .example to that address.

usage: upstream-dns.py ADDRESS [TTL]
"""

import socket
import sys

address = sys.argv[1]
ttl = int(sys.argv[2]) if len(sys.argv) > 2 else 5
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((address, 53))
while True:
    query, client = server.recvfrom(512)
    question = query[12 : query.index(0, 12) + 5]
    exists = question[:-4].endswith(b"\x07example\0")
    count = int(exists and question[-4:-2] == b"\0\x01")
    header = query[:2] + bytes([0x81, 0x80 if exists else 0x83, 0, 1, 0, count, 0, 0, 0, 0])
    record = b"\xc0\x0c\0\x01\0\x01" + ttl.to_bytes(4, "big") + b"\0\x04" + socket.inet_aton(address)
    server.sendto(header + question + record * count, client)
