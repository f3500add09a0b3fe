"""Servers and clients for the tests of doors. A server greets with its name and the client's address, then echoes."""
import errno, json, os, socket, sys, threading, time


def address(text):
    host, port = text.rsplit(':', 1)
    return host, int(port)


def talk(client, peer):
    with client:
        try:
            client.sendall(f"{os.environ.get('WHO', 'host')} {peer[0]}".encode())
            while (data := client.recv(99)) not in (b'', b'bye'):
                client.sendall(data)
        except OSError:
            pass


def accept(server):
    while True:
        threading.Thread(target=talk, args=server.accept()).start()


def serve(*places):
    for server in [socket.create_server(address(each)) for each in places or os.environ['LISTEN'].split()]:
        threading.Thread(target=accept, args=[server]).start()
    print('listens', flush=True)
    threading.Event().wait()


def resolve(place):
    """Answers every query with 203.0.113.9."""
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(address(place))
    print('listens', flush=True)
    while True:
        query, peer = server.recvfrom(512)
        record = bytes.fromhex('c00c 0001 0001 00000001 0004 cb007109')
        server.sendto(query[:2] + bytes.fromhex('8180 0001 0001 0000 0000') + query[12:] + record, peer)


def greeting(place, closer='client', timeout=10):
    try:
        with socket.create_connection(address(place), timeout) as client:
            text = client.recv(99).decode()
            if closer == 'server':
                client.sendall(b'bye')
                client.recv(1)
            return text
    except OSError as error:
        return errno.errorcode.get(error.errno, 'timeout')


def ask(*places):
    print(json.dumps([greeting(each) for each in places]))


def glance(place):
    print(greeting(place, timeout=0.5))


def repeat(place, count, closer):
    answers = {}
    for _ in range(int(count)):
        who = greeting(place, closer).split(' ')[0]
        answers[who] = answers.get(who, 0) + 1
        time.sleep(0.004)
    print(json.dumps(answers))


def hold(place, source=''):
    """Sends the lines of its input, and prints what arrives."""
    client = socket.create_connection(address(place), source_address=(source, 0))

    def send():
        while data := os.read(0, 99):
            client.sendall(data)

    threading.Thread(target=send, daemon=True).start()
    try:
        while data := client.recv(99):
            print(data.decode(), flush=True)
        print('closed')
    except OSError as error:
        print(errno.errorcode[error.errno])


globals()[sys.argv[1]](*sys.argv[2:])
