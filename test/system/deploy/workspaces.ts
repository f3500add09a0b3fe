// Workspaces by the folder of their app. Each app answers with a greeting from its sibling and the text of its name.txt.

const javaSources = (app: string) => ({
  'words/src/main/java/words/Words.java':
    'package words; public class Words { public static String greeting() { return "Hello from "; } }',
  [`${app}/src/main/java/shop/App.java`]: `package shop;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.nio.file.*;
public class App {
  public static void main(String[] args) throws Exception {
    byte[] body = (words.Words.greeting() + Files.readString(Path.of("name.txt"))).getBytes();
    var server = HttpServer.create(new InetSocketAddress(Integer.parseInt(System.getenv("PORT"))), 0);
    server.createContext("/", exchange -> {
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
      exchange.close();
    });
    server.start();
  }
}`,
});

const id = (name: string): string => `<groupId>shop</groupId><artifactId>${name}</artifactId><version>1</version>`;
const pom = (text: string): string => `<project><modelVersion>4.0.0</modelVersion>${text}</project>`;
const member = (name: string, text = ''): string => pom(`<parent>${id('all')}</parent>${id(name)}${text}`);
const crate = (name: string): string => `[package]\nname = "${name}"\nversion = "0.1.0"\nedition.workspace = true\n`;

export const workspaces: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  gowork: {
    'go.work': 'go 1.25\nuse (\n./gowork\n./words\n)\n',
    'words/go.mod': 'module example.com/words\ngo 1.25\n',
    'words/words.go': 'package words\nconst Greeting = "Hello from "\n',
    'gowork/go.mod': 'module example.com/shop\ngo 1.25\n',
    'gowork/main.go': `package main
import ("net/http"; "os"; "example.com/words")
func main() {
  name, _ := os.ReadFile("name.txt")
  http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(words.Greeting + string(name))) })
  panic(http.ListenAndServe(":" + os.Getenv("PORT"), nil))
}`,
  },
  cargo: {
    'Cargo.toml': '[workspace]\nmembers = ["cargo"]\n[workspace.package]\nedition = "2021"\n',
    'Cargo.lock':
      'version = 3\n[[package]]\nname = "shop"\nversion = "0.1.0"\ndependencies = ["words"]\n' +
      '[[package]]\nname = "words"\nversion = "0.1.0"\n',
    'words/Cargo.toml': crate('words'),
    'words/src/lib.rs': 'pub const GREETING: &str = "Hello from ";',
    'cargo/Cargo.toml': `${crate('shop')}[dependencies]\nwords = { path = "../words" }\n`,
    'cargo/src/main.rs': String.raw`use std::io::{Read, Write};
fn main() -> std::io::Result<()> {
    let body = words::GREETING.to_owned() + &std::fs::read_to_string("name.txt")?;
    let address = format!("0.0.0.0:{}", std::env::var("PORT").unwrap());
    for mut stream in std::net::TcpListener::bind(address)?.incoming().flatten() {
        let _ = stream.read(&mut [0; 8192]);
        let _ = write!(stream, "HTTP/1.0 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    }
    Ok(())
}`,
  },
  maven: {
    ...javaSources('maven'),
    'pom.xml': pom(
      `${id('all')}<packaging>pom</packaging><modules><module>words</module><module>maven</module></modules>` +
        '<properties><maven.compiler.release>21</maven.compiler.release></properties>',
    ),
    'words/pom.xml': member('words'),
    'maven/pom.xml': member('shop', `<dependencies><dependency>${id('words')}</dependency></dependencies>`),
  },
  gradle: {
    ...javaSources('gradle'),
    'settings.gradle': "include 'words', 'gradle'\n",
    'words/build.gradle': "plugins { id 'java-library' }\n",
    'gradle/build.gradle': "plugins { id 'java' }\ndependencies { implementation project(':words') }\n",
  },
};
