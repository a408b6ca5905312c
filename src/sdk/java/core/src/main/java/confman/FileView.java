package confman;

import confman.Status.Source;

/** The view of {@code CONFMAN_FILE}. The file is read once, so there is nothing to confirm or to try again. */
final class FileView<T> extends Fixed<T> implements Managed<T> {
    FileView(Options options, Decoder<T> decoder) {
        super(Documents.read(options.file(), options.selection(), decoder.flat()), Source.FILE, decoder);
    }

    @Override
    public void confirm() {}

    @Override
    public void retry() {}
}
