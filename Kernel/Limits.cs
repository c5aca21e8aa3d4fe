namespace Kernel;

/// <summary>Every bound of the system, named, with its reason. A parser that allocates or loops by a number from outside takes its bound from here.</summary>
public static class Limits
{
    /// <summary>Largest request frame, without its length field. Apache Kafka's socket.request.max.bytes, so that clients see the same limit.</summary>
    public const int MaxFrameBytes = 104_857_600;

    /// <summary>
    /// Largest frame that is written, and largest answer a client of ours accepts from a broker: a fetch of fetch.max.bytes (55 MiB) plus one whole
    /// batch and its headers. The answer to a small request may repeat what is stored, so a longer one is never begun.
    /// </summary>
    public const int MaxResponseFrameBytes = 256 * 1024 * 1024;

    /// <summary>Objects (array elements and tagged fields) that one frame may create. 100 MiB of one-byte elements would otherwise cost gigabytes of objects.</summary>
    public const int MaxObjectsPerFrame = 2_000_000;

    /// <summary>Nesting of structures in a message. Kafka's deepest message has 6 levels.</summary>
    public const int MaxMessageDepth = 16;

    /// <summary>
    /// Requests of one connection that may be pending at once. The server reads more only after it has sent a response. Small produce requests share one disk
    /// sync, so this limits how many of them a connection can send during one sync.
    /// </summary>
    public const int MaxInFlightPerConnection = 256;

    /// <summary>Bytes of pending requests on one connection. Without this limit, one client could make the server hold 256 requests of 100 MiB.</summary>
    public const long MaxInFlightBytesPerConnection = MaxFrameBytes;

    /// <summary>
    /// Bytes of answers in memory that may wait to be sent on one connection. Above this, the server reads no further requests from it. A single answer may be
    /// larger. Without this limit, a client that does not read could make the server hold 256 answers of a megabyte. Ranges of files do not count, because they
    /// are read when they are sent.
    /// </summary>
    public const long MaxUnsentAnswerBytesPerConnection = 16 * 1024 * 1024;

    /// <summary>Memory that a frame gets when no more than its length has arrived; beyond it memory follows the bytes. Twice a producer's usual 64 KiB batch.</summary>
    public const int UnreceivedFrameBytes = 128 * 1024;

    /// <summary>The same for an answer, from a server that was asked for it: most of a fetch without a copy.</summary>
    public const int UnreceivedResponseBytes = 16 * 1024 * 1024;

    /// <summary>
    /// How long an answer in a gateway may keep segment files of a broker in the same process open, in milliseconds. Then its records are copied to memory. Clients that
    /// keep up have read it by then.
    /// </summary>
    public const int MaxFileHoldMs = 2_000;

    /// <summary>How long a request may wait for memory, in milliseconds. Then its connection is closed, before the client gives up.</summary>
    public const int MaxMemoryWaitMs = 10_000;

    /// <summary>
    /// How long a connection may wait for its last answers, in milliseconds, after its client has ended its side, or after the client's credential has ended. A client
    /// that is gone looks the same as one that has ended its side.
    /// </summary>
    public const int HalfClosedMs = 1000;

    /// <summary>
    /// How long a client may take for the TLS handshake, in milliseconds. Without this limit, clients that have no certificate could hold all connections of a listener.
    /// </summary>
    public const int TlsHandshakeMs = 10_000;

    /// <summary>
    /// How long a connection may be silent, in milliseconds, unless a listener says otherwise: connections.max.idle.ms of Kafka. Java's clients give up
    /// a minute earlier by themselves; others find the connection closed and make another.
    /// </summary>
    public const int ConnectionMaxIdleMs = 600_000;

    /// <summary>Connections that one listener holds at once. Each costs a socket, a buffer and a few objects; the process's file limit comes first on most machines.</summary>
    public const int MaxConnectionsPerListener = 100_000;

    /// <summary>
    /// Connections of one listener with TLS whose clients have not signed in. Each takes about 40 KB. Beyond this number, only IP addresses with few of them get more.
    /// </summary>
    public const int MaxTlsConnectionsBeforeSignIn = 5000;

    /// <summary>An IP address with this many connections gets no more while a gateway is short of file descriptors, or of room for clients that have not signed in.</summary>
    public const int ManyConnectionsPerAddress = 32;

    /// <summary>Connections that one HTTP front door holds at once. Each may cost a second one to the service behind, and buffers on both sides.</summary>
    public const int MaxFrontDoorConnections = 10_000;

    /// <summary>The body of an HTTP request with records, a gRPC message, or one record of a stream. The limit applies before and after decompression.</summary>
    public const int MaxBridgeBodyBytes = 8 * 1024 * 1024;

    /// <summary>What an HTTP or gRPC server receives from a connection before a request asks for it.</summary>
    public const int MaxHttpReadAheadBytes = 256 * 1024;

    /// <summary>A gRPC message without its records or acknowledgements. A stream keeps this part while it is idle.</summary>
    public const int MaxBridgeEnvelopeBytes = 32 * 1024;

    /// <summary>Records in one HTTP or gRPC request, and in one answer.</summary>
    public const int MaxBridgeRecords = 10_000;

    /// <summary>Headers of all records in one HTTP or gRPC request. Each takes far more memory as an object than in the request.</summary>
    public const int MaxBridgeHeaders = 100_000;

    /// <summary>The largest record that can be read over HTTP or gRPC. A compressed batch of one megabyte can have a far larger one.</summary>
    public const int MaxBridgeRecordBytes = 16 * 1024 * 1024;

    /// <summary>Combinations of a credential and a client's address for which a gateway keeps producers and connections.</summary>
    public const int MaxBridgeSessions = 10_000;

    /// <summary>Partitions of one cursor. It must fit into a URL, and into the id of a server-sent event.</summary>
    public const int MaxCursorPartitions = 500;

    /// <summary>The longest cursor.</summary>
    public const int MaxCursorChars = 20_000;

    /// <summary>An answer of an API that the console holds in memory. The largest record needs about as much as JSON.</summary>
    public const int MaxConsoleAnswerBytes = 64 * 1024 * 1024;

    /// <summary>A form that is sent to the console. A browser needs up to three bytes for each byte of a record.</summary>
    public const int MaxConsoleFormBytes = 4 * 1024 * 1024;

    /// <summary>A text that the console searches for.</summary>
    public const int MaxConsoleSearchChars = 500;

    /// <summary>Levels of parentheses and `not` in a search.</summary>
    internal const int MaxSearchDepth = 32;

    /// <summary>JSON with more levels is searched as text.</summary>
    internal const int MaxSearchedJsonDepth = 256;

    /// <summary>Records in a file that the console offers.</summary>
    internal const int MaxDownloadRecords = 100_000;

    /// <summary>The size after which such a file gets no further record. The console holds the file in memory.</summary>
    internal const int MaxDownloadBytes = 16 * 1024 * 1024;

    /// <summary>Records after which a search of the console stops until the user continues it.</summary>
    public const int MaxConsoleSearchRecords = 1_000_000;

    /// <summary>The same for the time of a search, in milliseconds.</summary>
    public const int MaxConsoleSearchMs = 30_000;

    /// <summary>Partitions whose newest records the console reads together. Each takes several requests of the tenant's quota.</summary>
    public const int MaxConsolePartitions = 64;

    /// <summary>The longest idempotency key.</summary>
    public const int MaxIdempotencyKeyChars = 255;

    /// <summary>Regions of one federation. A region's slot is the high 15 bits of its producer ids; every pair of regions may need a link, so far fewer make sense.</summary>
    public const int MaxRegions = 64;

    /// <summary>Bundles of one tenant. A gateway compares each name of the tenant with all of them.</summary>
    public const int MaxBundlesPerTenant = 100;

    /// <summary>Topics of one bundle, without its commit log. One command of the control ledger moves all of them.</summary>
    public const int MaxBundleTopics = 500;

    /// <summary>Bytes of a request to the control API, and so about the largest record of the control ledger: a topic with all its settings.</summary>
    public const int MaxControlEntryBytes = 1024 * 1024;

    /// <summary>A string of the Kafka protocol, in either encoding: Kafka takes no longer ones.</summary>
    public const int MaxStringBytes = short.MaxValue;

    /// <summary>Topic name length (Kafka: 249, so that name-partition fits a file name).</summary>
    public const int MaxTopicNameChars = 249;

    /// <summary>Largest record batch, header included, unless the topic says otherwise. Kafka's max.message.bytes default.</summary>
    public const int DefaultMaxBatchBytes = 1_048_588;

    /// <summary>What a compressed batch may decompress to. zstd packs 32,000:1, so a batch of the default size could otherwise ask for 32 GiB.</summary>
    public const int MaxDecompressedBatchBytes = 128 * 1024 * 1024;

    /// <summary>Aborted and open transactions that one pass of the log cleaner remembers, in 16 to 150 bytes each. If a log has more, it takes several passes.</summary>
    public const int MaxTransactionsPerCleaning = 500_000;

    /// <summary>Bytes that one fetch may return, whatever the client asks (Kafka's fetch.max.bytes: 55 MiB).</summary>
    public const int MaxFetchBytes = 57_671_680;

    /// <summary>Bytes of one command's records in a replicated ledger. The largest commands create or delete ten thousand topics.</summary>
    public const int MaxLedgerEntryBytes = 128 * 1024 * 1024;

    /// <summary>Bytes of a voter's address in UTF-8. A host name has at most 253 characters.</summary>
    public const int MaxEndpointBytes = 300;

    /// <summary>Metadata string stored with a committed offset (Kafka's offset.metadata.max.bytes).</summary>
    public const int MaxOffsetMetadataBytes = 4096;

    /// <summary>What offset.metadata.max.bytes may be set to: the text is stored with an int16 length, and a UTF-16 unit may take three bytes.</summary>
    public const int MaxOffsetMetadataUnits = 10_000;

    /// <summary>Characters of a transactional id, with its tenant's prefix. Coordinators keep all ids in memory.</summary>
    public const int MaxTransactionalIdChars = 1024;

    /// <summary>Transactional ids of one tenant in a cluster. Each partition of __transaction_state allows an equal part of them.</summary>
    public const int MaxTransactionalIdsPerTenant = 50_000;

    /// <summary>Partitions of one transaction. Each change of the transaction stores all of them.</summary>
    public const int MaxPartitionsPerTransaction = 10_000;

    /// <summary>Topics of one transaction. With the longest names, its record then has about 300 KB.</summary>
    public const int MaxTopicsPerTransaction = 1000;

    /// <summary>Requests that wait for the markers of one transaction. Further ones get CONCURRENT_TRANSACTIONS at once.</summary>
    public const int MaxWaitingRequestsPerTransaction = 1000;

    /// <summary>Partitions in one answer to DescribeTransactions. The last transaction is always complete.</summary>
    public const int MaxDescribedTransactionPartitions = 100_000;

    /// <summary>Characters of the pattern in ListTransactions.</summary>
    public const int MaxTransactionalIdPatternChars = 1024;

    /// <summary>Markers or partitions to verify in one request to another broker.</summary>
    public const int MaxTransactionCallsPerRequest = 1000;

    /// <summary>Markers or partitions to verify that wait for a connection to one broker. Further ones fail at once, and are repeated later.</summary>
    public const int MaxQueuedTransactionCalls = 100_000;

    /// <summary>Group, member and instance ids, protocol types and names: the records of groups store them with an int16 length.</summary>
    public const int MaxGroupStringBytes = short.MaxValue;

    /// <summary>Characters of the client id that go into a member id, so that the member id still fits <see cref="MaxGroupStringBytes"/>.</summary>
    public const int MaxClientIdCharsInMemberId = 1024;

    /// <summary>Members that asked for an id and have not joined with it yet, per group: each costs memory until its session timeout.</summary>
    public const int MaxPendingMembersPerGroup = 10_000;

    /// <summary>
    /// The same over all groups of one partition of __consumer_offsets. Beyond it the oldest is forgotten. Each costs up to 3 KB and its group's name.
    /// </summary>
    public const int MaxPendingMembersPerShard = 2 * MaxPendingMembersPerGroup;

    /// <summary>
    /// Bytes of groups or positions in one answer to DescribeGroups or OffsetFetch; what is beyond it is refused. A request may name one group of 1 MiB,
    /// or one position with 4 KiB of metadata, again and again. A million positions without metadata are within it.
    /// </summary>
    public const int MaxGroupAnswerBytes = 32 * 1024 * 1024;

    /// <summary>Subscriptions (metadata of all protocols together) of one member. A group record, which has to hold one of them, ends at 1 MiB.</summary>
    public const int MaxMemberSubscriptionBytes = 4 * 1024 * 1024;

    /// <summary>Protocols that one member may offer. Assignors are few; votes are counted over all members and protocols.</summary>
    public const int MaxProtocolsPerMember = 1000;

    /// <summary>Largest record of a group's state, key and value: what fits a batch of Kafka's default max.message.bytes with its headers.</summary>
    public const int MaxGroupRecordBytes = DefaultMaxBatchBytes - 128;

    /// <summary>Offsets that one open transaction may have in one partition of __consumer_offsets. Further commits get INVALID_COMMIT_OFFSET_SIZE.</summary>
    public const int MaxPendingOffsetsPerTransaction = 100_000;

    /// <summary>A batch of group records is closed at this size; a single larger record has a batch of its own.</summary>
    public const int GroupBatchBytes = 512 * 1024;

    /// <summary>UTF-8 bytes of the regular expression with which a consumer subscribes through a gateway.</summary>
    public const int MaxSubscriptionPatternBytes = 4096;

    /// <summary>Characters of that expression at a broker. A gateway stores its client's expression there in base64.</summary>
    public const int MaxBrokerPatternChars = 2 * MaxSubscriptionPatternBytes;

    /// <summary>Different regular expressions of the members of one group.</summary>
    public const int MaxPatternsPerGroup = 100;

    /// <summary>Partitions in one share session.</summary>
    public const int MaxShareSessionPartitions = 100_000;

    /// <summary>Share sessions of one client connection to a gateway. Clients have one.</summary>
    public const int MaxShareSessionsPerConnection = 16;

    /// <summary>Records of a partition that a share group has in flight, even if a batch takes it beyond share.partition.max.record.locks. Their state fits one record.</summary>
    public const int MaxShareRecordsInFlight = 20_000;

    /// <summary>
    /// The largest segment of a coordinator's topic, whatever its segment.bytes. The last segment is never compacted, and a new coordinator reads it before it serves.
    /// </summary>
    public const int MaxCoordinatorSegmentBytes = 8 * 1024 * 1024;

    /// <summary>
    /// A wall clock that jumps forward by more than this may be wrong, in milliseconds. After a smaller jump, data is deleted at most this much too early. That is no
    /// more than the usual time between two searches for old segments (log.retention.check.interval.ms).
    /// </summary>
    public const int MaxClockJumpMs = 300_000;

    /// <summary>
    /// How long a broker waits for a correction of a clock that jumped, in milliseconds. systemd-timesyncd and chrony ask a time server more often than this. The
    /// disk needs space for the wait: until it is over, topics may keep their old records although they get new ones.
    /// </summary>
    public const int ClockCorrectionMs = 3_600_000;

    /// <summary>Partitions of one topic. Far more than a cluster can serve: a damaged or malicious count is refused before memory is allocated for it.</summary>
    public const int MaxPartitionsPerTopic = 1_000_000;

    /// <summary>Replicas of one partition, and listeners of one broker.</summary>
    public const int MaxReplicasPerPartition = 1000;

    /// <summary>Partitions that one CreateTopics or CreatePartitions request may add. Kafka's limit of records in one metadata batch.</summary>
    public const int MaxPartitionsPerRequest = 10_000;

    /// <summary>Deleted topics whose ids a cluster's metadata keeps, for brokers that were down meanwhile.</summary>
    public const int MaxRememberedDeletions = 10_000;

    /// <summary>Bytes of one segment in the object store, unless it has a single batch. An upload has all of it in memory.</summary>
    public const int MaxRemoteSegmentBytes = 64 * 1024 * 1024;

    /// <summary>Segments of one partition in the object store: 61 TiB, or one for each hour of a century.</summary>
    public const int MaxRemoteSegments = 1_000_000;

    /// <summary>Bytes of a chunk that an index in the object store describes. Only a chunk with a single batch comes near it.</summary>
    public const int MaxRemoteChunkBytes = MaxResponseFrameBytes;

    /// <summary>Fetch sessions of consumers for each 4 GiB of memory, unless max.incremental.fetch.session.cache.slots is set.</summary>
    public const int MaxFetchSessions = 1000;

    /// <summary>Partitions of all consumers' fetch sessions, but at least a fifth of this in each shard. Each costs 300 bytes.</summary>
    public const int MaxFetchSessionPartitions = 500_000;

    /// <summary>
    /// Least time that acks=all waits for the disk. Apache Kafka answers a time-out of 0 from a single replica, because its append is done in
    /// memory; ours ends with fdatasync, so a time-out below the disk's time would refuse what is about to be durable.
    /// </summary>
    public const int MinProduceTimeoutMs = 1000;

    /// <summary>Entries that a pooled request object keeps room for. A request with more is served, and its memory given back.</summary>
    public const int MaxPooledRequestEntries = 256;

    /// <summary>Request objects of one kind kept for reuse: more than this are rarely under way at once.</summary>
    public const int MaxPooledRequests = 256;

    /// <summary>
    /// Partitions at rest that each fetch of a session checks for changes that are not reported to the session, such as a new log start offset.
    /// </summary>
    public const int MaxRestingPartitionsPerFetch = 16;

    /// <summary>A file of a broker's journal, which a start reads into memory. The broker adds no records after half of this.</summary>
    public const int MaxJournalFileBytes = 128 * 1024 * 1024;

    /// <summary>Batches per producer and partition that are remembered to recognise a retry (KIP-98: five requests may be in flight).</summary>
    public const int RememberedBatchesPerProducer = 5;

    /// <summary>
    /// Settings in one DescribeConfigs answer. The last resource is always complete. All settings of 30,000 topics are within the limit, about 150 MB. A
    /// request can name any number of groups and client metrics, which have settings even if they do not exist.
    /// </summary>
    public const int MaxDescribedConfigs = 1_000_000;

    /// <summary>
    /// Entries (settings, producers) in one answer for resources that the request names more than once. Clients do not do that. Without this limit, a request
    /// of 10 KB that names the broker 2,000 times would get 74 MB.
    /// </summary>
    public const int MaxRepeatedEntriesPerAnswer = 10_000;

    /// <summary>Record errors that one refused batch may be answered with. A million bad records must not become a million strings.</summary>
    public const int MaxRecordErrors = 1000;

    /// <summary>One message of the link between regions. gRPC's usual bound, so that no proxy on the way refuses it; longer batches are cut into several.</summary>
    public const int MaxLinkMessageBytes = 4 * 1024 * 1024;

    /// <summary>The records that may wait for an earlier message on another connection of the same mirror link.</summary>
    public const int MaxLinkHeldBytes = 256 * 1024 * 1024;

    /// <summary>The further connections that one stream of a mirror link may have.</summary>
    public const int MaxLinkLanes = 64;

    /// <summary>Topics that one link follows. A destination allocates for each of its own topics; the source must not do so without end for a stranger's.</summary>
    public const int MaxTopicsPerLink = 100_000;

    /// <summary>Offsets in a row without a record that a mirror on Apache Kafka fills. Each takes a marker of 78 bytes.</summary>
    public const int MaxKafkaGap = 10_000_000;

    /// <summary>Up to this log start, markers fill a new mirror on Apache Kafka. Above it, empty records do, while gateways hide the topic.</summary>
    public const int MaxKafkaMarkersAtStart = 2_000;

    /// <summary>The highest log start of a partition that gets a new mirror on Apache Kafka. The broker checks an empty record for each offset before it.</summary>
    public const long MaxKafkaLogStart = 10_000_000_000;

    /// <summary>
    /// Producers that one partition remembers. Kafka has no bound and can be filled with producer ids that are used once; beyond it the one
    /// that was silent for longest is forgotten, so only its retries are no longer recognised. 100,000 are some 35 MB. The partition
    /// remembers as many idempotency keys besides.
    /// </summary>
    public const int MaxProducersPerPartition = 100_000;

    /// <summary>
    /// How long a partition remembers an idempotency key at any rate of requests, in milliseconds. It refuses new keys rather than forget
    /// one earlier. Kafka's producers retry for as long (delivery.timeout.ms).
    /// </summary>
    public const int MinIdempotencyKeyMs = 120_000;

    /// <summary>Pairs of a producer and a partition whose sequences move with a topic to Apache Kafka. The latest writers count.</summary>
    public const int MaxMovedSequencesPerTopic = 10_000;

    /// <summary>Such pairs in all moves to Apache Kafka that follow each other within 15 minutes.</summary>
    public const int MaxMovedSequences = 250_000;

    /// <summary>Open transactions in one partition. They are never forgotten, so a producer that would open another one gets a retriable error.</summary>
    public const int MaxOpenTransactionsPerPartition = 10_000;

    /// <summary>Aborted transactions in one file of a partition's index (24 KiB). After a checkpoint, fewer than these are in memory.</summary>
    public const int AbortedTransactionsPerFile = 1024;

    /// <summary>How long a leader waits for the commit of a transaction marker. Then the coordinator sends the marker again.</summary>
    public const int MarkerCommitTimeoutMs = 3_000;

    /// <summary>Markers that one WriteTxnMarkers request appends, over all its transactions and partitions. The others get a retriable error.</summary>
    public const int MaxMarkersPerRequest = 100_000;

    /// <summary>Length of a setting's value or name. Kafka writes both with a 16-bit length.</summary>
    public const int MaxConfigValueChars = 32_767;

    /// <summary>Length of a setting's value in a message about it.</summary>
    public const int MaxConfigCharsInMessage = 1000;

    /// <summary>Bytes of one entry of the metadata log, which holds the records of one command: 10,000 topics of the longest name with many settings stay below.</summary>
    public const int MaxMetadataEntryBytes = 128 * 1024 * 1024;

    /// <summary>Producer ids that the broker takes from the metadata log at once (Kafka's block size): one durable write for so many producers.</summary>
    public const int ProducerIdBlock = 1000;

    /// <summary>Regions whose producer ids can be told apart: the id's upper 15 bits, without the sign.</summary>
    public const int MaxRegionSlots = 32_768;

    /// <summary>Characters of a client's text that go into one log line: a name of 32 KiB must not fill the log.</summary>
    public const int MaxLoggedChars = 200;

    /// <summary>Answers of a gateway that one client connection may hold before further requests of it are sent upstream: one largest fetch and its headers.</summary>
    public const int MaxHeldAnswerBytes = 64 * 1024 * 1024;

    /// <summary>Groups and transactions whose coordinator a gateway remembers. A tenant may ask for any number of names; forgetting costs a client one more look-up.</summary>
    public const int MaxRememberedCoordinators = 100_000;

    /// <summary>Deleted topics whose ids the control ledger remembers, so that it knows their mirrors on an old disk.</summary>
    public const int MaxLedgerDeletedTopics = 2_000;

    /// <summary>Starts and elections of its leader that the control ledger remembers, so that it can be compared with a copy.</summary>
    public const int MaxLedgerGenerations = 1_000;

    /// <summary>Changes of access that each copy of the control ledger remembers, so that a restored ledger can repeat them.</summary>
    public const int MaxLedgerAccessChanges = 5_000;

    /// <summary>Partitions in which one request of a tenant may abort a transaction. Kafka's tools name one.</summary>
    public const int MaxAbortedPartitions = 100;

    /// <summary>Characters of the pattern with which a tenant lists its transactions.</summary>
    public const int MaxListPatternChars = 1_000;

    /// <summary>Topics whose leaders a gateway remembers. Kafka clusters are run up to about this many; forgetting costs a client one more Metadata request.</summary>
    public const int MaxRoutedTopics = 200_000;

    /// <summary>Partitions for which a gateway remembers the unanswered and refused batches of one client connection. With more, it forgets them all.</summary>
    public const int MaxOrderedPartitions = 10_000;

    /// <summary>Topic ids a gateway remembers in their encrypted form. Computing one again costs a microsecond.</summary>
    public const int MaxRememberedTopicIds = 100_000;

    /// <summary>Registered schemas of one tenant that a gateway remembers. Above this, it forgets them all and asks the schema registry again.</summary>
    public const int MaxRememberedSchemaIds = 100_000;

    /// <summary>Groups whose protocol type one client connection remembers. Clients join one or a few.</summary>
    public const int MaxJoinedGroupsPerConnection = 64;

    /// <summary>Groups of one tenant for which the control ledger has lag limits, or the time of their deletion.</summary>
    public const int MaxManagedGroups = 1000;

    /// <summary>Name of such a group.</summary>
    public const int MaxManagedGroupNameChars = 1000;

    /// <summary>Groups that have metrics in one region.</summary>
    public const int MaxMeasuredGroups = 2000;

    /// <summary>Groups of one tenant that have metrics in one region.</summary>
    public const int MaxMeasuredGroupsPerTenant = 200;

    /// <summary>A group's name in metrics and findings.</summary>
    public const int MaxGroupLabelChars = 200;

    /// <summary>Topics that have metrics in one region. As many tenants and as many partitions have them.</summary>
    public const int MaxMeasuredTopics = 1000;

    /// <summary>Topics of one tenant that have metrics in one region. As many of its partitions have them.</summary>
    public const int MaxMeasuredTopicsPerTenant = 200;

    /// <summary>Topics in one answer about traffic.</summary>
    public const int MaxTrafficTopics = 1000;

    /// <summary>Producers without idempotence that a region remembers for one tenant. Those with the same topic, principal, library and acks count as one.</summary>
    public const int MaxWatchedProducersPerTenant = 200;

    /// <summary>Days for which the usage of tenants is kept.</summary>
    public const int UsageDays = 400;

    /// <summary>A file with the usage that one process has counted on one day. A tenant takes about 150 bytes.</summary>
    public const int MaxUsageSheetBytes = 64 * 1024 * 1024;

    /// <summary>Offsets before a parked record that one command parks too.</summary>
    public const int MaxEarlierParkedRecords = 10_000;

    /// <summary>Items on one page of a list of the control API.</summary>
    public const int MaxPageItems = 1000;

    /// <summary>The path, and the details, of an entry in the audit log. Longer ones are cut, so that a page fits into a message between regions.</summary>
    public const int MaxAuditTextChars = 400;

    /// <summary>How long a file that grants access still counts after it was last seen usable. A program may be replacing it.</summary>
    public const int UnusableFileGraceMs = 5_000;

    /// <summary>Entries on one page of the audit log.</summary>
    public const int MaxAuditPageEntries = 500;

    /// <summary>One file of the audit log.</summary>
    public const int MaxAuditFileBytes = 2 * 1024 * 1024;

    /// <summary>Files of the audit log that a control node keeps for operators of the federation, and again for operators of tenants.</summary>
    public const int MaxAuditFiles = 8;

    /// <summary>An operator's pass for a tenant's records, as a header.</summary>
    public const int MaxRecordPassChars = 2048;

    /// <summary>Grants that a tenant gives for its topics, and shared topics that it attaches.</summary>
    public const int MaxGrantsPerTenant = 2000;

    /// <summary>Rules for single sign-on in a federation.</summary>
    public const int MaxSignInRules = 2000;

    /// <summary>Tenants of one rule for single sign-on.</summary>
    public const int MaxSignInRuleTenants = 1000;

    /// <summary>Claims of one rule for single sign-on.</summary>
    public const int MaxSignInRuleClaims = 16;

    /// <summary>A claim's name with one of its values. Longer ones in an operator's token are ignored.</summary>
    public const int MaxClaimChars = 1024;

    /// <summary>The claim `sub` of an operator, as in OpenID Connect.</summary>
    public const int MaxSubClaimBytes = 255;

    /// <summary>Sign-ins of all people.</summary>
    public const int MaxSignIns = 10_000;

    /// <summary>Sign-ins of one person. Another one ends the oldest.</summary>
    public const int MaxSignInsOfPerson = 10;

    /// <summary>Sign-outs from the console with the token of one operator, within twelve hours.</summary>
    public const int MaxSignOutsOfOperator = 1_000;

    /// <summary>The claims that one sign-in stores in the ledger.</summary>
    public const int MaxSignInClaimChars = 128 * 1024;

    /// <summary>The claims that all sign-ins store in the ledger.</summary>
    public const int MaxStoredClaimChars = 16 * 1024 * 1024;

    /// <summary>Dead letters that one request lists.</summary>
    public const int MaxListedDeadLetters = 1000;

    /// <summary>Dead letters that one request replays. The control node has all of them in memory.</summary>
    public const int MaxReplayedDeadLetters = 100;

    /// <summary>The reason of a dead letter in a list. Some have whole stack traces.</summary>
    public const int MaxDeadLetterMessageChars = 500;

    /// <summary>
    /// UTF-8 bytes of one schema, as it comes and as it is printed. A schema is stored as one record, and a record ends at Kafka's default
    /// max.message.bytes; what is longer is refused before it is read.
    /// </summary>
    public const int MaxSchemaAvroBytes = 1024 * 1024;

    /// <summary>UTF-8 bytes of all schemas together that one schema refers to, directly or not: they are parsed with it, each time.</summary>
    public const int MaxSchemaAvroReferenceBytes = 4 * 1024 * 1024;

    /// <summary>Schemas that one schema refers to, directly or not.</summary>
    public const int MaxSchemaAvroReferences = 1000;

    /// <summary>
    /// Nesting of a schema: of its text, and of the walk through its types when it is printed and compared. Jackson's bound for JSON, so that
    /// the same texts are accepted; a thousand levels fit the stack of any thread.
    /// </summary>
    public const int MaxSchemaAvroDepth = 1000;

    /// <summary>
    /// JSON values of a schema's text and of all that it refers to. Each costs some 60 bytes, while "0," costs two; real schemas have one value for
    /// ten bytes. A number with a point or an exponent counts as three.
    /// </summary>
    public const int MaxSchemaAvroNodes = 250_000;

    /// <summary>Characters of a full name in a schema. A normalised text repeats full names where the schema writes short ones.</summary>
    public const int MaxSchemaAvroNameChars = 1000;

    /// <summary>Characters of all full names of a schema and its references, written out at each use: what normalising may make a text grow by.</summary>
    public const int MaxSchemaAvroNameCharsInAll = 8 * 1024 * 1024;

    /// <summary>Digits of a number in a schema (Jackson's bound). Longer ones take quadratic time to convert.</summary>
    public const int MaxSchemaAvroNumberChars = 1000;

    /// <summary>Checks of values against types while the defaults of a schema are validated. Unions of records in each other would take exponential time.</summary>
    public const int MaxSchemaAvroDefaultChecks = 250_000;

    /// <summary>
    /// Steps of one comparison: five for a pair of types, one for a pair seen before, a field or a symbol. Two unions of n types with one short
    /// name make n² pairs; a record of 2,000 fields, each a union of ten records, takes a third of the steps, which are spent in some 50 ms.
    /// </summary>
    public const int MaxSchemaAvroComparisons = 1_000_000;

    /// <summary>Differences that one comparison of Avro schemas reports. A type that is used at many places repeats its own, doubling at each level.</summary>
    public const int MaxSchemaAvroFindings = 1000;

    /// <summary>Characters of a JSON Schema and all that it refers to. The largest known (FHIR, Kubernetes) have 4 MB; what is longer is refused unread.</summary>
    public const int MaxSchemaJsonChars = 8 * 1024 * 1024;

    /// <summary>
    /// JSON values of a JSON Schema and all that it refers to. Each costs some 400 bytes and 700 ns until it is loaded, while "0," costs two bytes;
    /// the largest known schemas have 60,000.
    /// </summary>
    public const int MaxSchemaJsonValues = 120_000;

    /// <summary>Nesting of a JSON Schema's text. Loading and printing recurse by it; a level of a real schema takes two, and none has fifty.</summary>
    public const int MaxSchemaJsonDepth = 500;

    /// <summary>Digits, point and exponent of a number in a JSON Schema (Jackson's bound). Longer ones take quadratic time to convert.</summary>
    public const int MaxSchemaJsonNumberChars = 1000;

    /// <summary>Documents that a JSON Schema refers to, directly or not. Each is parsed with it, each time.</summary>
    public const int MaxSchemaJsonDocuments = 1000;

    /// <summary>Characters of an address ($id, $ref without its fragment) in a JSON Schema. What browsers and servers take is shorter.</summary>
    public const int MaxSchemaJsonAddressChars = 2048;

    /// <summary>
    /// Characters of all addresses of a JSON Schema and what it refers to, each with the one that it is relative to. A few hundred documents of a
    /// thousand references to each other take a tenth.
    /// </summary>
    public const int MaxSchemaJsonAddressCharsInAll = 4 * 1024 * 1024;

    /// <summary>
    /// Work of comparing two JSON Schemas: pairs of schemas, members of sets, characters of names and values by the score, edges of a matching. Two
    /// unions of n members make n² pairs, and a recursive schema is compared until nothing changes. What is not finished by then is refused,
    /// after less than 100 ms; 2,000 properties that all differ take a tenth.
    /// </summary>
    public const int MaxSchemaJsonCompareSteps = 200_000;

    /// <summary>Characters of names and values that count as one step of comparing JSON Schemas: they are hashed, compared and copied into paths.</summary>
    public const int SchemaJsonCharsPerStep = 64;

    /// <summary>Pairs of JSON Schemas that are open at once. A chain of references is as deep as it is long; each level takes about 1 KB of stack.</summary>
    public const int MaxSchemaJsonCompareDepth = 1000;

    /// <summary>Differences that one comparison of JSON Schemas reports. A definition used at many places repeats its own, doubling at each level.</summary>
    public const int MaxSchemaJsonFindings = 10_000;

    /// <summary>Characters of all paths of one comparison's differences: a name of a megabyte may be on each of them.</summary>
    public const int MaxSchemaJsonPathChars = 4 * 1024 * 1024;

    /// <summary>Characters of a regular expression in a JSON Schema that is understood. Their cost grows with the square; longer ones are kept, and match nothing.</summary>
    public const int MaxSchemaJsonPatternChars = 500;

    /// <summary>Characters of a pattern in the dialect of ECMA-262. The longest common ones, for URIs, have about 2,000.</summary>
    public const int MaxEcmaPatternChars = 20_000;

    /// <summary>Nesting of its groups. Parsing and look-arounds recurse by it.</summary>
    public const int MaxEcmaPatternDepth = 50;

    /// <summary>Its back-references. Comparing two paths recurses by them.</summary>
    public const int MaxEcmaPatternReferences = 50;

    /// <summary>The ways in which it can match that are followed at once.</summary>
    public const int MaxEcmaPatternPaths = 20_000;

    /// <summary>Regular expressions of one JSON Schema that are checked when it is registered. Each takes up to a millisecond.</summary>
    public const int MaxSchemaJsonPatterns = 100;

    /// <summary>
    /// Characters of one Protobuf schema as it comes, and of its references together four times as many. A schema is stored as one record, and a
    /// record ends at Kafka's default max.message.bytes; what is longer is refused before it is read.
    /// </summary>
    public const int MaxSchemaProtobufChars = 1024 * 1024;

    /// <summary>Characters of a Protobuf schema as it is printed. Indentation and full names may make a text many times longer than it came.</summary>
    public const int MaxSchemaProtobufPrintedChars = 4 * 1024 * 1024;

    /// <summary>Nesting of messages, groups and option values in a Protobuf schema. Reading and printing recurse by it; protoc allows 32 messages.</summary>
    public const int MaxSchemaProtobufDepth = 64;

    /// <summary>
    /// Types, fields, constants, options and option values of a Protobuf schema and all that it refers to. Each costs about 100 bytes, while
    /// "a b=1;" costs six; messages count as five, maps as four. The largest known schemas have 20,000.
    /// </summary>
    public const int MaxSchemaProtobufElements = 100_000;

    /// <summary>Characters of a name in a Protobuf schema, dots and all. It is repeated in paths of differences and in normalised texts.</summary>
    public const int MaxSchemaProtobufNameChars = 1000;

    /// <summary>Files that a Protobuf schema refers to, directly or not. Each is parsed with it, each time.</summary>
    public const int MaxSchemaProtobufFiles = 1000;

    /// <summary>Scopes that are searched while the type names of a Protobuf schema are resolved: every name may be sought in each scope around it.</summary>
    public const int MaxSchemaProtobufResolveSteps = 500_000;

    /// <summary>
    /// Messages of references that one comparison follows into each other. A chain of references is as deep as it is long; each level takes
    /// about 1 KB of stack, and what is deeper counts as changed.
    /// </summary>
    public const int MaxSchemaProtobufCompareDepth = 200;

    /// <summary>Characters of all paths of one comparison of Protobuf schemas. Further differences are left out once the verdict stands.</summary>
    public const int MaxSchemaProtobufPathChars = 4 * 1024 * 1024;

    /// <summary>
    /// Schema text that is stored unless settings say otherwise. Confluent's own limit is Kafka's 1 MB record, keys and JSON escapes included; a log
    /// that the registry makes takes any text of this length.
    /// </summary>
    public const int DefaultMaxSchemaChars = 1_000_000;

    /// <summary>Body of a request to the schema registry: a text of 10 MB and what is said about it.</summary>
    public const int MaxSchemaRequestBytes = 11 * 1024 * 1024;

    /// <summary>Nesting of JSON in requests to the schema registry. Its own shapes have five levels; a schema within is a string.</summary>
    public const int MaxSchemaRequestDepth = 32;

    /// <summary>Body of what an exporter's target answers. It is kept in memory, and only an error's first words and a mode are read from it.</summary>
    public const int MaxSchemaExportAnswerBytes = MaxSchemaRequestBytes;

    /// <summary>
    /// Body of what another registry answers to a forwarded request, in memory until the client has it. In mode FORWARD it may be a list of whole schemas.
    /// </summary>
    public const int MaxSchemaForwardedAnswerBytes = 128 * 1024 * 1024;

    /// <summary>Subject or context name. Topic names end at 249; names of records with packages are longer.</summary>
    public const int MaxSchemaSubjectChars = 1024;

    /// <summary>
    /// Schema ids at the end of a context's range that an import must not skip. All subjects of a context share its ids. So an import with a very high id could
    /// leave no ids for the others. Within this part of the range, an import can only use an id up to the next free one.
    /// </summary>
    public const int MinSchemaIdsLeft = 1_000_000;

    /// <summary>Direct references of one schema.</summary>
    public const int MaxSchemaReferences = 1000;

    /// <summary>Different schemas that one schema refers to, directly and through others. All of them are parsed with it.</summary>
    public const int MaxSchemaReferencesInAll = 2000;

    /// <summary>How deep references go through other references. Resolving recurses.</summary>
    public const int MaxSchemaReferenceDepth = 64;

    /// <summary>Characters of all texts that one schema is parsed with. Bounds what a request costs that names others.</summary>
    public const int MaxSchemaCharsInAll = 32 * 1024 * 1024;

    /// <summary>Rules of one schema; each is stored, hashed and given to every client.</summary>
    public const int MaxSchemaRules = 1000;

    /// <summary>Name of a rule (Confluent's bound).</summary>
    public const int MaxSchemaRuleNameChars = 256;

    /// <summary>Parsed schemas that are remembered, one for each slot. A topic's writers ask for the same few again and again.</summary>
    public const int MaxRememberedSchemas = 1024;

    /// <summary>Texts beyond this are parsed again for each request: one of them must not take the place of many.</summary>
    public const int MaxRememberedSchemaChars = 64 * 1024;

    /// <summary>
    /// Characters of all texts whose parsed schemas one tenant has remembered. A parsed text takes up to fifty bytes for each of its characters, so this is
    /// some 50 MB; a thousand schemas of 1 KB are within it.
    /// </summary>
    public const int MaxRememberedSchemaCharsInAll = 1024 * 1024;

    /// <summary>Length of an earlier version's text in a message about it (Confluent's).</summary>
    public const int MaxSchemaCharsInMessage = 10_240;

    /// <summary>Entries that one list answer of the schema registry holds (Confluent's search limits).</summary>
    public const int MaxSchemaListEntries = 1000;

    /// <summary>
    /// Characters of deleted versions that are written to the log again when the record of their subject's deletion is repaired. A write must fit the log, so
    /// further versions are left out, and compaction may then restore them.
    /// </summary>
    public const int MaxSchemaRepairChars = 2 * 1024 * 1024;

    /// <summary>
    /// Size of a page of whole schemas, in bytes of the answer and in characters of the parsed schemas. A page has at least one schema. A thousand schemas of
    /// 16 KB fit.
    /// </summary>
    public const int MaxSchemaListBytes = 16 * 1024 * 1024;

    /// <summary>
    /// Pairs of versions that one undeletion compares. At a transitive level they grow with the square of the versions, and whoever writes waits for
    /// them; beyond it versions are restored one by one.
    /// </summary>
    public const int MaxSchemaUndeleteComparisons = 2000;

    /// <summary>Nesting of a key or value that is converted from or to JSON. Converting recurses by it. System.Text.Json has the same default.</summary>
    public const int MaxConvertedDepth = 64;

    /// <summary>Characters of a key or value that a request has as typed text, and to which a schema gives its type.</summary>
    public const int MaxTextNotationChars = 32 * 1024;

    /// <summary>A key or value after its conversion from or to JSON. Field names and defaults can make it much larger than it was before.</summary>
    public const int MaxConvertedBytes = 32 * 1024 * 1024;

    /// <summary>Steps of converting one key or value, whatever its size. A step is a field, an item, or a keyword of a JSON Schema.</summary>
    public const int MaxConversionSteps = 50_000;

    /// <summary>Further steps for each byte of the key or value.</summary>
    public const int MaxConversionStepsPerByte = 64;

    /// <summary>Answers of a tenant's schema registry that are cached for converting records. Above this, all are fetched again.</summary>
    public const int MaxCachedSchemas = 1000;

    /// <summary>The same for the characters of these schemas and of their references.</summary>
    public const int MaxCachedSchemaChars = 4 * 1024 * 1024;

    /// <summary>A line, a JSON value or a row of CSV in the input of `fed produce`. JSON can need six times the size of its record.</summary>
    public const int MaxInputRecordBytes = 64 * 1024 * 1024;

    /// <summary>An object of tiered storage that is read whole, such as a manifest or an index.</summary>
    public const int MaxStoredObjectBytes = 256 * 1024 * 1024;

    /// <summary>Keys in one list of an object store.</summary>
    public const int MaxListedObjects = 5_000_000;

    /// <summary>The prefix of an object store, its access key, or its secret key.</summary>
    public const int MaxStoreKeyChars = 512;

    /// <summary>Topics that one `fed restore` names.</summary>
    public const int MaxRestoreNames = 1000;

    /// <summary>Columns of CSV in the input of `fed produce`. Spreadsheets have as many.</summary>
    public const int MaxCsvColumns = 16_384;

    /// <summary>Exporters of one tenant. Each holds a connection and a walk over all subjects.</summary>
    public const int MaxSchemaExporters = 100;

    /// <summary>Name of an exporter.</summary>
    public const int MaxSchemaExporterNameChars = 255;

    /// <summary>
    /// Subjects and patterns that one exporter names. They are compared with each other when it is set up, and with each subject when it copies.
    /// </summary>
    public const int MaxSchemaExporterSubjects = 1000;

    /// <summary>A subject that an exporter names: the longest name in the longest context, their colons and the star.</summary>
    public const int MaxSchemaExporterSubjectChars = 2 * MaxSchemaSubjectChars + 3;

    /// <summary>Settings of one exporter: Confluent's clients know some dozens.</summary>
    public const int MaxSchemaExporterSettings = 1000;

    /// <summary>Name or value of an exporter's setting. The longest are certificates; an address of megabytes takes long to understand.</summary>
    public const int MaxSchemaExporterSettingChars = 32_767;

    /// <summary>Names or versions that one list answer holds (Confluent's default for subjects and versions).</summary>
    public const int MaxSubjectListEntries = 20_000;

    /// <summary>
    /// Keys of old layouts that one write to a schema log ends beside its own: deletions by others may have left thousands, and a batch has a bound.
    /// </summary>
    public const int MaxSchemaKeysEndedPerWrite = 100;

    /// <summary>Records of a schema log after which its snapshot is written again, unless the snapshot has more than twice as many. Replaying them takes some tens of milliseconds.</summary>
    public const int SchemaRecordsPerSnapshot = 5000;

    /// <summary>Longest wait for a schema write of another region to arrive, in milliseconds. After that, the client gets an error.</summary>
    public const int MaxSchemaOffsetWaitMs = 5000;
}
