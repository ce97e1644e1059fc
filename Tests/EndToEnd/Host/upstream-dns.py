"""A DNS server on the given address that resolves every name ending in .example to that address."""
import socket
import sys

address = sys.argv[1]
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((address, 53))
while True:
    query, client = server.recvfrom(512)
    question = query[12 : query.index(0, 12) + 5]
    exists = question[:-4].endswith(b"\x07example\0")
    count = int(exists and question[-4:-2] == b"\0\x01")
    header = query[:2] + bytes([0x81, 0x80 if exists else 0x83, 0, 1, 0, count, 0, 0, 0, 0])
    record = b"\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04" + socket.inet_aton(address)
    server.sendto(header + question + record * count, client)
