// Package bot plays the example game over TCP, and checks the game's answers.
//
// Fill in a [Bot] and call [Bot.Play]. The demo uses bots as company for the user. The tests in
// e2e/game use them as load, and read [Bot.Stats] to see what the players have experienced.
package bot
