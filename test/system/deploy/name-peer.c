// A server and a client for the tests of names. A place is PORT or PORT/udp.
//   name-peer serve PLACE...      answers with the variable WHO and the client's address
//   name-peer ask HOST:PLACE...   prints each answer, or the error
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

enum { most_places = 8 };

static int type_of(const char* place) {
  return strstr(place, "/udp") ? SOCK_DGRAM : SOCK_STREAM;
}

static void answer(int server, int type) {
  struct sockaddr_in peer;
  socklen_t size = sizeof peer;
  char text[99];
  int client = server;
  if (type == SOCK_STREAM) client = accept(server, (struct sockaddr*)&peer, &size);
  else recvfrom(server, text, sizeof text, 0, (struct sockaddr*)&peer, &size);
  int length = snprintf(text, sizeof text, "%s %s", getenv("WHO"), inet_ntoa(peer.sin_addr));
  sendto(client, text, length, MSG_NOSIGNAL, (struct sockaddr*)&peer, size);
  if (client != server) close(client);
}

static int serve(int count, char** places) {
  struct pollfd servers[most_places];
  if (count > most_places) return 2;
  for (int at = 0; at < count; at++) {
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(atoi(places[at]))};
    servers[at] = (struct pollfd){.fd = socket(AF_INET, type_of(places[at]), 0), .events = POLLIN};
    if (bind(servers[at].fd, (struct sockaddr*)&own, sizeof own) != 0) return 1;
    if (type_of(places[at]) == SOCK_STREAM) listen(servers[at].fd, 16);
  }
  while (poll(servers, count, -1) > 0) {
    for (int at = 0; at < count; at++) {
      if (servers[at].revents) answer(servers[at].fd, type_of(places[at]));
    }
  }
  return 1;
}

static const char* ask(char* target) {
  static char text[99];
  const char* host = strtok(target, ":");
  const char* place = strtok(NULL, ":");
  struct addrinfo* found;
  if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = type_of(place)}, &found) != 0) return "unknown";
  if (found->ai_next) return "ambiguous";
  ((struct sockaddr_in*)found->ai_addr)->sin_port = htons(atoi(place));
  int client = socket(found->ai_family, type_of(place), 0);
  setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 10}, sizeof(struct timeval));
  ssize_t length = connect(client, found->ai_addr, found->ai_addrlen);
  if (length == 0 && type_of(place) == SOCK_DGRAM) send(client, "?", 1, 0);
  if (length == 0) length = recv(client, text, sizeof text - 1, 0);
  if (length < 0) return errno == ECONNREFUSED ? "refused" : strerror(errno);
  text[length] = 0;
  return text;
}

int main(int count, char** words) {
  if (count < 2) return 2;
  if (strcmp(words[1], "serve") == 0) return serve(count - 2, words + 2);
  for (int at = 2; at < count; at++) puts(ask(words[at]));
  return 0;
}
