package main

import (
	"fmt"
	"strings"
)

// variant is one switch. All are set before the replica starts. variants.tsv describes each of them.
type variant struct {
	on      bool
	implies []*variant
}

var variants = map[string]*variant{}

func define(name string, implies ...*variant) *variant {
	variants[name] = &variant{implies: implies}
	return variants[name]
}

func (v *variant) turnOn() {
	v.on = true
	for _, implied := range v.implies {
		implied.turnOn()
	}
}

// selectVariants takes names that are joined by commas.
func selectVariants(names string) error {
	for _, name := range strings.Split(names, ",") {
		v, known := variants[name]
		if !known {
			return fmt.Errorf("unknown variant %q: see variants.tsv", name)
		}
		v.turnOn()
	}
	return nil
}

// Choices that the assignment leaves free.
var (
	_                     = define("plain")
	askPrevious           = define("ask-previous")
	askLowest             = define("ask-lowest")
	askRandom             = define("ask-random")
	askEverybody          = define("ask-everybody")
	acceptToEverybody     = define("accept-to-everybody")
	largeFastQuorum       = define("large-fast-quorum")
	repliesEqualEachOther = define("replies-equal-each-other")
	hopeForFastPath       = define("hope-for-fast-path", askEverybody)
	alwaysSlow            = define("always-slow")
	commitTwice           = define("commit-twice")
	firstSeqZero          = define("first-seq-zero")
	seqInTens             = define("seq-in-tens")
	tieBreakHighestRow    = define("tie-break-highest-row")
	tieBreakBySlot        = define("tie-break-by-slot")
	everythingInterferes  = define("everything-interferes")
	readsInterfere        = define("reads-interfere")
	dependOnPreviousSlot  = define("depend-on-previous-slot")
	edgesToWholePrefix    = define("edges-to-whole-prefix")
	skipUnrelated         = define("skip-unrelated")
	answerAtCommit        = define("answer-at-commit")
	longBatchTimer        = define("long-batch-timer")
	noBatchTimer          = define("no-batch-timer")
	noBatching            = define("no-batching")
	oneInFlight           = define("one-in-flight", noBatchTimer)
	noRetransmission      = define("no-retransmission")
	repeatToSamePeers     = define("repeat-to-same-peers")
	anonymousCommands     = define("anonymous-commands")
	dialOnFirstUse        = define("dial-on-first-use")
	sleepThenDial         = define("sleep-then-dial")
	dialBeforeListen      = define("dial-before-listen")
	awaitLowerIds         = define("await-lower-ids")
	awaitAllPeers         = define("await-all-peers")
	dialThenServe         = define("dial-then-serve")
	awaitHigherIds        = define("await-higher-ids")
	slowExecution         = define("slow-execution")
	slowCommits           = define("slow-commits")
	emptyGreeting         = define("empty-greeting")
)

// Correct replicas that are not finished.
var (
	noExecution      = define("part-b", noBatching)
	partA            = define("part-a", noExecution, noRetransmission)
	_                = define("part-a-ask-everybody", partA, askEverybody)
	partASlotOnly    = define("part-a-slot-only", partA, askEverybody, slotsFromOne)
	partANoAddresses = define("part-a-no-addresses", partA, askEverybody)
	partANoInstance  = define("part-a-no-instance", partA, askEverybody)
)

// Mistakes in communication.
var (
	answerOldest         = define("answer-oldest", noBatching, askRandom)
	answerNewest         = define("answer-newest", noBatching)
	answerWithoutNumber  = define("answer-without-number")
	answerBeforeQuorum   = define("answer-before-quorum")
	commitAfterOneVote   = define("commit-after-one-vote", askEverybody)
	assumeFiveReplicas   = define("assume-five-replicas")
	sharedVoteCounter    = define("shared-vote-counter", noBatching, noRetransmission)
	commitOnlyToQuorum   = define("commit-only-to-quorum")
	replyToEverybody     = define("reply-to-everybody")
	forgetEarlierRequest = define("forget-earlier-request", noBatching)
	slotAdvancesAtCommit = define("slot-advances-at-commit", noBatching)
	busyLeader           = define("busy-leader")
	_                    = define("dial-once-on-first-use", dialOnce, dialOnFirstUse)
	dropWhileDialling    = define("drop-while-dialling")
	dialOnce             = define("dial-once")
)

// Mistakes in the log.
var (
	majorityIsFast           = define("majority-is-fast")
	oneAcceptReply           = define("one-accept-reply")
	lateReplyIsVote          = define("late-reply-is-vote", askEverybody)
	depsOfFirstReply         = define("deps-of-first-reply")
	depsOfLastReply          = define("deps-of-last-reply")
	depsOfProposal           = define("deps-of-proposal")
	noMaxOfSeq               = define("no-max-of-seq")
	seqNotCompared           = define("seq-not-compared")
	depsNotCompared          = define("deps-not-compared")
	alwaysFast               = define("always-fast")
	skipAccept               = define("skip-accept")
	commitProposedAttributes = define("commit-proposed-attributes")
	seqNeverRaised           = define("seq-never-raised")
	seqNotUpdated            = define("seq-not-updated")
	acceptorAddsNothing      = define("acceptor-adds-nothing")
	acceptorKeepsSeq         = define("acceptor-keeps-seq")
	acceptorForgetsPreAccept = define("acceptor-forgets-pre-accept")
	commitNotIndexed         = define("commit-not-indexed")
	leaderAddsNothing        = define("leader-adds-nothing")
	leaderForgetsProposal    = define("leader-forgets-proposal")
	indexKeepsLatest         = define("index-keeps-latest")
	ownRowLeftOut            = define("own-row-left-out")
	dependsOnItself          = define("depends-on-itself")
	readsDoNotInterfere      = define("reads-do-not-interfere")
	writesIgnoreReads        = define("writes-ignore-reads")
	deletesDoNotInterfere    = define("deletes-do-not-interfere")
	slotUsedTwice            = define("slot-used-twice")
	slotsFromOne             = define("slots-from-one")
	ballotNotSet             = define("ballot-not-set")
	pathNotSet               = define("path-not-set")
	pathAlwaysFast           = define("path-always-fast")
	receiverNotSet           = define("receiver-not-set")
	acceptWithoutPayload     = define("accept-without-payload")
	commandWithoutClient     = define("command-without-client")
)

// Mistakes in execution.
var (
	batchFirstKeyOnly          = define("batch-first-key-only", noBatching)
	batchLastAccessWins        = define("batch-last-access-wins", noBatching)
	batchInReverse             = define("batch-in-reverse")
	batchReadsAtEnd            = define("batch-reads-at-end")
	executeOnArrival           = define("execute-on-arrival")
	commitKeepsLocalAttributes = define("commit-keeps-local-attributes")
	directDependenciesOnly     = define("direct-dependencies-only")
	unknownIsExecuted          = define("unknown-is-executed")
	uncommittedIsExecuted      = define("uncommitted-is-executed")
	lastSlotOnly               = define("last-slot-only")
	executedSlotEndsRow        = define("executed-slot-ends-row")
	commitMergesAttributes     = define("commit-merges-attributes")
	commitMergesDeps           = define("commit-merges-deps")
	closureBySeq               = define("closure-by-seq")
	lowLinkNotPassedUp         = define("low-link-not-passed-up")
	recursionOverflows         = define("recursion-overflows")
	deepSearchGivesUp          = define("deep-search-gives-up")
	waitsForLeftClient         = define("waits-for-left-client")
	skipsLeftClient            = define("skips-left-client")
	sharesFirstResults         = define("shares-first-results")
	deleteOfMissingPanics      = define("delete-of-missing-panics")
	deadlockOnCycle            = define("deadlock-on-cycle")
	noComponents               = define("no-components")
	tieBreakOwnFirst           = define("tie-break-own-first")
	noTieBreak                 = define("no-tie-break")
	ignoreSeq                  = define("ignore-seq", answerAtCommit)
	descendingSeq              = define("descending-seq", answerAtCommit)
	neverRetry                 = define("never-retry")
	depthLimit                 = define("depth-limit")
	skipsOthersReads           = define("skips-others-reads")
	localReads                 = define("local-reads")
	readAtCommit               = define("read-at-commit")
	emptyIsNotFound            = define("empty-is-not-found")
	missingIsEmpty             = define("missing-is-empty")
	deleteIgnored              = define("delete-ignored")
	deleteLeavesEmptyValue     = define("delete-leaves-empty-value")
)

// Mistakes that need lost, duplicated or reordered messages, or a crash.
var (
	duplicateReplyCounts    = define("duplicate-reply-counts")
	duplicateCommitExecutes = define("duplicate-commit-executes")
	latePreAcceptOverwrites = define("late-pre-accept-overwrites")
	lateAcceptOverwrites    = define("late-accept-overwrites")
	waitForEverybody        = define("wait-for-everybody")
)
