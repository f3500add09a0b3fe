# Optional. Without it, the app has the name of the folder.
name: words
