using Broker.Node.Storage;

namespace Tests.Unit.Storage;

public class DiskStorageTests
{
    /// <summary>Upkeep deletes old segments while a truncation lists the folder. An exception would end the log.</summary>
    [Fact]
    public async Task Files_can_be_deleted_while_their_folder_is_listed()
    {
        var folder = Directory.CreateTempSubdirectory("federation-files-").FullName;
        try
        {
            for (var i = 0; i < 1000; i++)
            {
                File.WriteAllText(Path.Combine(folder, $"{i}.deleted"), "");
            }

            // The listing reads the names first, and then each file's length in the same order. So delete the last files first.
            var storage = new DiskStorage(new StorageMetrics());
            var paths = Directory.GetFiles(folder);
            Array.Reverse(paths);
            var deletion = Task.Run(() => Array.ForEach(paths, storage.DeleteFile));
            while (!deletion.IsCompleted)
            {
                storage.ListFiles(folder);
            }

            await deletion;
            Assert.Empty(storage.ListFiles(folder));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
