namespace Broker.Stores;

/// <summary>The object has another writer's content now. It is unknown whether a conditional write has taken effect before that.</summary>
internal sealed class OvertakenWriteException(BucketLocation location)
    : IOException($"{location} cannot be used: the answer to a write was lost, and another broker has changed the object since");
